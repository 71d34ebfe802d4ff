// The connection core's behaviour, under both `Client` and `RoomViewer`.

import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Addresses, Client, NIL, type ClientInit, type Ticker } from '../src';
import { addressOf } from '../src/addresses';
import { RoomViewer, type RoomViewerOptions } from '../src/viewer';
import { accessToken, advance, listen, newClient } from './fake-client';
import { FakeServer, ME } from './fake-server';

type Options = Partial<Omit<ClientInit & RoomViewerOptions, 'base' | 'url'>> & { urls?: string[] };

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  server.create('a');
});

function startClient({ urls = ['http://a'], ...options }: Options = {}) {
  const client = newClient(server, { base: urls, ...options });
  const errors: Error[] = [];
  const states: string[] = [];
  client.on('error', (error) => errors.push(error));
  client.connection.on('state', (state) => states.push(state));
  client.start();
  const post = async (text: string) => client.stored(await client.post('a', text));
  return { errors, states, post, stop: () => client.stop() };
}

function startViewer({ urls = ['http://a'], ...options }: Options = {}) {
  const getToken = () => accessToken();
  const viewer = new RoomViewer({ url: urls, room: 'a', getToken, reactions: 'totals', open: server.open, ...options });
  const errors: Error[] = [];
  const states: string[] = [];
  viewer.on('error', (error) => errors.push(error));
  viewer.on('state', (state) => states.push(state));
  viewer.start();
  onTestFinished(() => viewer.stop());
  return { viewer, errors, states, post: (text: string) => viewer.post(text), stop: () => viewer.stop() };
}

function stubPage(): { window: EventTarget; document: EventTarget & { hidden: boolean } } {
  const window = new EventTarget();
  const document = Object.assign(new EventTarget(), { hidden: false });
  vi.stubGlobal('document', document);
  vi.stubGlobal('addEventListener', window.addEventListener.bind(window));
  vi.stubGlobal('removeEventListener', window.removeEventListener.bind(window));
  return { window, document };
}

/** Records the hosts that are dialled. With `event`, no socket opens, and each gets that event instead. */
function dialler(event?: 'onclose' | 'onerror') {
  const hosts: string[] = [];
  const open = (url: string): WebSocket => {
    hosts.push(new URL(url).host);
    if (!event) return server.open();
    const socket: Record<string, (value: object) => void> = { close() {} };
    setTimeout(() => socket[event]!({ code: 1006 }));
    return socket as unknown as WebSocket;
  };
  return { hosts, open };
}

const hellos = (): string[] => server.all('hello').map(({ token }) => token);
const silence = (): void => server.sockets[0]!.close();
const URLS = ['http://a', 'http://b', 'http://c'];

describe.each([
  ['Client', startClient],
  ['RoomViewer', startViewer],
])('%s', (_, start) => {
  test.each(['online', 'offline', 'focus', 'pageshow', 'visibilitychange'])('replaces a dead socket after `%s`', async (name) => {
    const { window, document } = stubPage();
    const { post } = start();
    await advance(1_000);
    silence();
    (name === 'visibilitychange' ? document : window).dispatchEvent(new Event(name));
    const stored = post('hello');
    await advance(5_500);
    expect(server.eventsOf('a')).toHaveLength(2);
    await stored;
  });

  test('pings once for a burst of events, keeps a live socket, and does not listen when stopped or told not to', async () => {
    const { window } = stubPage();
    const { stop } = start();
    start({ probeOnWake: false });
    await advance(1_000);
    for (const name of ['online', 'focus']) window.dispatchEvent(new Event(name));
    await advance(10_000);
    expect([server.all('ping').length, hellos().length]).toEqual([1, 2]);
    const remove = vi.fn();
    vi.stubGlobal('removeEventListener', remove);
    stop();
    expect(remove).toHaveBeenCalledTimes(4);
  });

  describe('heartbeats', () => {
    test.each<[string, Options]>([
      ['with timers', {}],
      ['without timers', { ticker: { every: () => () => undefined } }],
    ])('answers them, renews its resume token and never pings, %s', async (_name, options) => {
      start(options);
      for (let round = 0; round < 12; round++) {
        await advance(49_900);
        server.sockets[0]!.push({ heartbeat: {} });
        await advance(100);
      }
      expect(['heartbeat', 'rpc', 'ping', 'hello'].map((name) => server.all(name).length)).toEqual([12, 1, 0, 1]);
    });

    test('replaces a dead socket after a minute', async () => {
      start();
      await advance(1_000);
      silence();
      await advance(58_000);
      expect(hellos()).toHaveLength(1);
      await advance(6_000);
      expect(hellos()).toHaveLength(2);
    });

    test('pings when no heartbeat comes, as for a client that only sends, and keeps a socket that responds', async () => {
      start();
      await advance(120_000);
      expect([server.all('ping').length, hellos().length]).toEqual([2, 1]);
    });
  });

  test.each(['onclose', 'onerror'] as const)('reports sockets that end with %s while HTTP works, but not an outage', async (event) => {
    const { errors } = start({ open: dialler(event).open, httpFallback: false });
    await advance(60_000);
    expect(errors).toEqual([]);
    vi.stubGlobal('fetch', async () => Response.json({}));
    await advance(31_000);
    await vi.dynamicImportSettled();
    expect(errors[0]).toMatchObject({ reason: 'websocket_blocked', temporary: true, message: expect.stringContaining('WebSocket') });
  });

  test('reports an eviction, and does not evict another client at once', async () => {
    const { errors } = start();
    await advance(1_000);
    server.disconnect(4003);
    await advance(3_700);
    expect([errors, hellos().length]).toMatchObject([[{ code: 'too_many_connections', reason: 'evicted' }], 1]);
    await advance(13_000);
    expect(hellos()).toHaveLength(2);
  });

  test('keeps an open socket whose hello waits its turn, although it has other addresses', async () => {
    const handle = vi.spyOn(server, 'handle').mockImplementationOnce(() => undefined);
    const { hosts, open } = dialler();
    const { states } = start({ urls: URLS, open });
    await advance(19_000);
    server.handle(...handle.mock.calls[0]!);
    await advance(60_000);
    expect([hosts.length, states.at(-1)]).toEqual([1, start === startClient ? 'open' : 'live']);
  });

  test('leaves a silent socket, and gives each next one longer until one is served', async () => {
    const handle = vi.spyOn(server, 'handle');
    const expectLeftAfter = async (ms: number): Promise<void> => {
      handle.mockClear().mockImplementationOnce(() => undefined);
      while (handle.mock.calls.length === 0) await advance(10);
      const socket = server.sockets.at(-1)!;
      await advance(ms - 100);
      expect(socket.readyState).toBe(1);
      await advance(100);
      expect(socket.readyState).toBe(3);
    };
    start({ urls: URLS });
    for (const ms of [20_000, 40_000, 80_000, 80_000]) await expectLeftAfter(ms);
    await advance(5_000);
    server.disconnect();
    await expectLeftAfter(20_000);
  });

  describe('after a refused hello', () => {
    beforeEach(() => {
      vi.spyOn(server, 'handle').mockImplementationOnce((socket) => {
        socket.push({ error: { id: 0, code: 'busy', message: 'retry later', retry_after_ms: 30_000 } });
        setTimeout(() => socket.end(4005), 10);
      });
    });

    test('waits for the retry time, even if the page gets the focus', async () => {
      const { window } = stubPage();
      const { errors } = start();
      await advance(1_000);
      window.dispatchEvent(new Event('focus'));
      await advance(29_000);
      expect(hellos()).toHaveLength(0);
      await advance(1_100);
      expect([hellos().length, errors]).toEqual([1, []]);
    });

    test('uses another address at once, and does not move back before the retry time', async () => {
      const { hosts, open } = dialler();
      start({ urls: URLS.slice(1), open });
      await advance(1_100);
      expect(hellos()).toHaveLength(1);
      server.sockets.at(-1)!.push({ reconnect: { delay_ms: 0 } });
      await advance(28_000);
      expect([hellos().length, hosts.lastIndexOf(hosts[0]!)]).toEqual([2, 0]);
    });
  });

  test('starts at a random address', async () => {
    const { hosts, open } = dialler();
    for (let n = 0; n < 90; n++) start({ urls: URLS, open });
    await advance(0);
    expect(new Set(hosts).size).toBe(3);
  });

  test('tries another address within a second, and then backs off at every attempt', async () => {
    const [working, failing] = [dialler(), dialler('onclose')];
    let isDown = false;
    start({ urls: URLS, open: (url) => (isDown ? failing : working).open(url) });
    await advance(1_000);
    isDown = true;
    server.disconnect();
    await advance(1_000);
    expect(failing.hosts[0]).toBeOneOf(['a', 'b', 'c'].filter((host) => host !== working.hosts[0]));
    await advance(60_000);
    const before = failing.hosts.length;
    await advance(60_000);
    expect(failing.hosts.length - before).toBeLessThanOrEqual(17);
  });

  test('moves to another address on request, without an error or an offline state', async () => {
    const { hosts, open } = dialler();
    const { errors, states, post } = start({ urls: URLS, open });
    await advance(1_000);
    states.length = 0;
    server.sockets[0]!.push({ reconnect: { delay_ms: 60_000 } });
    await advance(100);
    const stored = post('during the move');
    await advance(100);
    expect([new Set(hosts).size, server.all('post').length, errors]).toEqual([2, 1, []]);
    expect(states).toEqual(start === startClient ? ['moving', 'open'] : []);
    await stored;
  });

  describe('resume tokens', () => {
    async function idle() {
      const getToken = vi.fn(() => accessToken());
      const started = start({ getToken });
      await advance(3_600_000);
      return { ...started, getToken };
    }

    async function reconnect(): Promise<void> {
      server.disconnect();
      await advance(5_000);
    }

    test('reconnects after an hour without asking for a token', async () => {
      const { getToken, errors } = await idle();
      await reconnect();
      expect(server.all('rpc').length).toBeOneOf([7, 8]);
      expect([hellos(), getToken.mock.calls.length, errors]).toEqual([[accessToken(), `resume-${server.all('rpc').length}`], 1, []]);
    });

    test('falls back to a new token on a node that refuses it', async () => {
      const { getToken } = await idle();
      server.checkToken = (token) => (token === accessToken() ? undefined : 4101);
      await reconnect();
      expect([hellos().length, hellos().at(-1), getToken.mock.calls.length]).toEqual([3, accessToken(), 2]);
    });

    test.each([
      ['forbidden', [1]],
      ['busy', [2, 3, 4]],
    ])('takes a renewal that is refused with `%s` in silence', async (code, attempts) => {
      server.refuse = (name) => (name === 'rpc' ? code : undefined);
      const { errors } = await idle();
      await reconnect();
      expect(server.all('rpc').length).toBeOneOf(attempts);
      expect([hellos(), errors]).toEqual([[accessToken(), accessToken()], []]);
    });
  });

  test('refuses a server that is too old, once', async () => {
    server.level = 5;
    const { errors, states } = start({ urls: URLS });
    await advance(600_000);
    expect(errors).toMatchObject([{ code: 'protocol_error', message: 'the server is too old; upgrade it to 0.6.0 or later' }]);
    expect(hellos()).toHaveLength(1);
    expect(states).toEqual(['connecting', expect.stringMatching(/stopped|refused/)]);
  });

  test("exchanges the application's JWT, for the device that the browser has stored", async () => {
    const stored = new Map<string, string>();
    vi.stubGlobal('window', { localStorage: { getItem: stored.get.bind(stored), setItem: stored.set.bind(stored) } });
    const fetch = vi.fn(async (_url: string, _init: { body: string }) => Response.json({ user: ME, access: 'own', expires_in_s: 600 }));
    vi.stubGlobal('fetch', fetch);
    for (let n = 0; n < 2; n++) start({ getToken: () => 'a.b.c' });
    await advance(1_000);
    const body = { token: 'a.b.c', device: stored.get('hubbub.device') ?? 'none', label: '' };
    expect(fetch.mock.calls.map(([, init]) => JSON.parse(init.body) as unknown)).toEqual([body, body]);
    expect(hellos()).toEqual(['own', 'own']);
  });
});

test('a viewer that gets no heartbeats pings although a timer that has fired four times is suspended, as in a hidden tab', async () => {
  const ticker: Ticker = {
    every(ms, tick) {
      let count = 0;
      const timer = setInterval(() => ++count < 5 && tick(), ms);
      return () => clearInterval(timer);
    },
  };
  startViewer({ ticker, reactions: 'events' });
  for (let round = 0; round < 10; round++) {
    const before = server.requests.length;
    await advance(30_000);
    expect(server.requests.length).toBeGreaterThan(before);
  }
  expect(hellos()).toHaveLength(1);
});

test('a request that is made during a move gets its response from the next node', async () => {
  const { client } = await listen(server);
  server.sockets[0]!.push({ reconnect: { delay_ms: 60_000 } });
  await advance(100);
  const page = client.connection.history({ room: 'a' });
  await advance(100);
  expect(await page).toMatchObject({ head: 1 });
});

test('a resume token is not used after a sign-out', async () => {
  const { client } = await listen(server);
  await advance(1_200_000);
  // No token is used while a sign-out is pending.
  vi.stubGlobal('fetch', async () => new Response(null, { status: 204 }));
  await client.auth.logOut();
  server.disconnect();
  await advance(1_000);
  expect([server.all('rpc').length > 0, hellos()]).toEqual([true, [accessToken(), accessToken()]]);
});

test.each(['a failure', 'a move'])("after %s, a viewer does not send one user's queued message as another", async (cause) => {
  const { viewer } = startViewer();
  await advance(1_000);
  if (cause === 'a move') server.sockets[0]!.push({ reconnect: { delay_ms: 60_000 } });
  else server.disconnect();
  await advance(10);
  server.user = 'cat';
  const outcome = viewer.post('by the first user').catch((error: unknown) => error);
  await advance(5_000);
  expect([await outcome, server.all('post'), viewer.me, viewer.state]).toMatchObject([{ code: 'login_revoked' }, [], 'cat', 'live']);
});

test('without storage, clients with `getToken` share one device', () => {
  vi.stubGlobal('window', {
    get localStorage(): never {
      throw new Error('denied');
    },
  });
  expect(new Client({ base: 'http://a', getToken: accessToken }).auth.device).toBe(NIL);
});

test('clients of one node move to different ones of the nodes that it names', () => {
  const next = Array.from({ length: 60 }, () => {
    const addresses = new Addresses([addressOf('http://a')]);
    addresses.learn(URLS);
    addresses.next();
    return addresses.now.base;
  });
  expect(new Set(next)).toEqual(new Set(URLS.slice(1)));
});

test('a named address is next only if it was passed or learned, and is not the current one', () => {
  const after = (named: string) => {
    const addresses = new Addresses(['http://a', 'http://b', 'http://c'].map(addressOf));
    const random = vi.spyOn(Math, 'random').mockReturnValue(0.999);
    addresses.learn(['http://learned']);
    random.mockRestore();
    addresses.next(named);
    return addresses.now.base;
  };
  expect(after('http://c')).toBe('http://c');
  expect(after('http://learned')).toBe('http://learned');
  expect(['http://a', 'http://other', 'http://c.other'].map(after)).toEqual(Array(3).fill('http://b'));
});

test('posts to more rooms at once than the request queue holds', async () => {
  const rooms = Array.from({ length: 300 }, (_, index) => `room-${index}`);
  for (const room of rooms) server.create(room);
  const client = newClient(server, { base: ['http://a'] });
  client.start();
  await advance(1_000);
  const stored = Promise.all(rooms.map(async (room) => client.stored(await client.post(room, 'hello'))));
  await advance(30_000);
  expect(await stored).toHaveLength(rooms.length);
});
