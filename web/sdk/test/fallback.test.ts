// The HTTP fallback: when a client takes it and leaves it, and what it does when its requests fail.

import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ClientInit } from '../src';
import { openStream } from '../src/socket/stream';
import { RoomViewer } from '../src/viewer';
import { advance, newClient, range } from './fake-client';
import { FakeNetwork } from './fake-network';
import { FakeServer } from './fake-server';

let server: FakeServer;
let network: FakeNetwork;
beforeEach(() => {
  server = new FakeServer();
  server.create('a');
  network = new FakeNetwork(server);
  vi.stubGlobal('fetch', network.fetch);
});

/** Like `advance`, but lets the fallback's module load meanwhile, which takes real time. */
async function pass(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 500) {
    await advance(Math.min(left, 500));
    await vi.dynamicImportSettled();
  }
}

function start(options: Partial<ClientInit> = {}) {
  const client = newClient(server, { open: network.open, ...options });
  const seqs: number[] = [];
  const errors: Error[] = [];
  const states: string[] = [];
  client.rooms.on('event', ({ seq }) => seqs.push(seq));
  client.on('error', (error) => errors.push(error));
  client.connection.on('state', (state) => states.push(state));
  client.start();
  const post = async (text: string) => client.stored(await client.post('a', text));
  return { client, seqs, errors, states, post };
}

describe('choosing the transport', () => {
  test.each<[string, Partial<FakeNetwork>, number, string[]]>([
    ['refuses WebSockets', {}, 2_000, ['stream']],
    ['leaves upgrades unanswered', { webSockets: 'ignored' }, 27_000, ['stream']],
    ['accepts upgrades but drops all frames', { webSockets: 'silent' }, 22_000, ['stream']],
    ['also buffers responses', { isBuffering: true }, 4_000, ['stream', 'poll']],
  ])('behind a proxy that %s, a client sends, receives and resumes without an error', async (_, faults, ms, modes) => {
    Object.assign(network, faults);
    const { client, seqs, errors, post } = start();
    await pass(ms);
    expect([client.connection.state, network.modes]).toEqual(['open', modes]);
    const stored = post('é 👋\n\u2028');
    await pass(500);
    await stored;
    server.disconnect();
    server.post('a', 3);
    await pass(2_000);
    expect([seqs, errors, network.modes]).toEqual([range(2, 5), [], [...modes, modes.at(-1)]]);
    expect(server.eventsOf('a')[1]!.body).toEqual({ message: { text: 'é 👋\n\u2028' } });
  });

  test('a client with several addresses gets through a buffering proxy too', async () => {
    Object.assign(network, { webSockets: 'ignored', isBuffering: true });
    const { client, errors } = start({ base: ['http://a', 'http://b', 'http://c'] });
    await pass(30_000);
    expect([client.connection.state, errors]).toEqual(['open', []]);
  });

  test('a client polls once a limit on the duration of responses has cut two streams', async () => {
    network.responseMsMax = 15_000;
    const { client, errors } = start();
    await pass(120_000);
    expect([client.connection.state, network.modes, errors]).toEqual(['open', ['stream', 'stream', 'poll'], []]);
  });

  test('tabs beyond the fourth hold no connection, still send and receive, and take over a free one', async () => {
    const held = new Set<string>();
    const request = async (name: string, _: object, hold: (lock: object | null) => unknown): Promise<void> => {
      if (held.has(name)) return void hold(null);
      await hold(held.add(name));
      held.delete(name);
    };
    vi.stubGlobal('navigator', { locks: { request } });
    vi.stubGlobal('location', new URL('http://page'));
    const fetches = vi.fn(network.fetch);
    vi.stubGlobal('fetch', fetches);
    const longPolls = (): number => fetches.mock.calls.filter(([url, { method }]) => method === 'GET' && /stream\/\d+$/.test(url)).length;
    const tabs = [];
    for (let count = 0; count < 7; count++, await pass(2_000)) tabs.push(start());
    const stored = tabs[6]!.post('from the last tab');
    await pass(1_500);
    await stored;
    expect(network.modes).toEqual([...Array<string>(4).fill('stream'), 'poll', 'poll', 'poll']);
    expect([tabs.map(({ seqs, errors }) => [seqs, errors]), longPolls()]).toEqual([tabs.map(() => [[2], []]), 0]);

    tabs[0]!.client.stop();
    await pass(1_500);
    expect(longPolls()).toBe(1);
    for (const { client } of tabs) client.stop();
    await pass(1_500);
    expect(held.size).toBe(0);
  });

  test('requests that need a preflight have no cache mode, which would bypass the preflight cache', async () => {
    const fetches = vi.fn(network.fetch);
    vi.stubGlobal('fetch', fetches);
    network.isBuffering = true;
    const { client } = start();
    await pass(4_000);
    await client.rest.me();
    const preflighted = fetches.mock.calls.filter(([, { headers }]) => headers && 'authorization' in headers);
    expect(new Set(preflighted.map(([, { method, cache }]) => `${method} ${cache}`))).toEqual(new Set(['GET undefined', 'POST undefined']));
  });

  test('a viewer takes it too', async () => {
    const viewer = new RoomViewer({ url: 'http://server', room: 'a', open: network.open });
    onTestFinished(() => viewer.stop());
    viewer.start();
    await pass(6_000);
    expect([viewer.state, network.modes]).toEqual(['live', ['stream']]);
  });

  test('a runtime that cannot stream a response polls at once', async () => {
    vi.stubGlobal('Response', class {});
    const { client } = start();
    await pass(2_000);
    expect([client.connection.state, network.modes]).toEqual(['open', ['poll']]);
  });

  test('an outage does not cause it', async () => {
    network.isDown = true;
    const { client, errors } = start();
    await pass(60_000);
    Object.assign(network, { isDown: false, webSockets: 'allowed' });
    await pass(16_000);
    expect([client.connection.state, network.modes, errors]).toEqual(['open', [], []]);
  });

  test('a node that refused every connection for a while gets a WebSocket afterwards', async () => {
    network.openStatus = 503;
    const { client } = start();
    await pass(60_000);
    Object.assign(network, { openStatus: 200, webSockets: 'allowed', modes: [] });
    await pass(16_000);
    expect([client.connection.state, network.modes]).toEqual(['open', []]);
  });

  test('a client returns to a WebSocket without going offline, and loses nothing', async () => {
    const { seqs, errors, states, post } = start();
    await pass(2_000);
    states.length = 0;
    network.webSockets = 'allowed';
    const stored: Promise<unknown>[] = [];
    for (const n of range(1, 30)) {
      stored.push(post(`message ${n}`));
      await pass(500);
    }
    await Promise.all(stored);
    expect([states, errors, seqs, network.streams.size]).toEqual([['moving', 'open'], [], range(2, 31), 0]);
  });

  test('a client does not return to a WebSocket that opens but carries no frames', async () => {
    const { states } = start();
    await pass(2_000);
    states.length = 0;
    network.webSockets = 'silent';
    await pass(60_000);
    expect([states, network.modes]).toEqual([[], ['stream']]);
  });

  test('a client probes less and less often, and a stopped one leaves nothing running', async () => {
    const { client } = start();
    await pass(2_000);
    const dials = network.dials;
    await advance(1_000_000);
    expect([network.dials - dials, network.modes.length]).toEqual([7, 1]);
    client.stop();
    await advance(100);
    expect([vi.getTimerCount(), network.streams.size]).toEqual([0, 0]);
  });

  test('an application can turn it off', async () => {
    const { errors } = start({ httpFallback: false });
    await pass(10_000);
    expect([errors[0], network.modes]).toMatchObject([{ reason: 'websocket_blocked' }, []]);
  });

  test('a server without it causes an error, and even a slow WebSocket is then used', async () => {
    network.openStatus = 404;
    const { client, errors } = start();
    await pass(10_000);
    expect(errors[0]).toMatchObject({ reason: 'websocket_blocked', message: expect.stringContaining('fallback fails too') });
    network.webSockets = 'slow';
    await pass(20_000);
    expect(client.connection.state).toBe('open');
  });

  test('a proxy that lets a stream open but refuses its POSTs causes an error', async () => {
    network.faults.POST = Array<number>(100).fill(403);
    const { errors } = start();
    await pass(10_000);
    expect(errors[0]).toMatchObject({ reason: 'websocket_blocked', message: expect.stringContaining('fallback fails too') });
  });

  test('a failed download of its code causes an error, and is repeated', async () => {
    const path = '../src/socket/fallback';
    onTestFinished(() => vi.doUnmock(path));
    vi.doMock(path, () => Promise.reject(new TypeError('no network')));
    const { client, errors } = start();
    await pass(2_000);
    expect(errors[0]).toMatchObject({ reason: 'websocket_blocked', temporary: true, message: expect.stringContaining('cannot load') });
    vi.doUnmock(path);
    await pass(30_000);
    expect([client.connection.state, network.modes]).toEqual(['open', ['stream']]);
  });

  test("a refusal's Retry-After is obeyed", async () => {
    Object.assign(network, { openStatus: 503, retryAfterS: 30 });
    start();
    await pass(29_000);
    expect(network.modes).toHaveLength(1);
    await pass(5_000);
    expect(network.modes).toHaveLength(2);
  });
});

describe.each([
  ['streaming', false],
  ['polling', true],
])('a %s connection', (_, isPolling) => {
  async function open() {
    const frames: string[] = [];
    const codes: number[] = [];
    const listener = { onOpen() {}, onFrame: (frame: string) => frames.push(frame), onClose: (code: number) => codes.push(code) };
    const stream = openStream('http://server', '?level=5', isPolling, listener);
    await advance(100);
    const ping = (id: number, padding: string = ''): void => stream.send(JSON.stringify({ ping: { id, padding } }));
    return { stream, frames, codes, ping };
  }
  const pinged = (): number[] => server.all('ping').map(({ id }) => id);

  test('keeps the order of frames through failed requests, lost responses and back-pressure', async () => {
    const { frames, codes, ping } = await open();
    network.faults.POST = ['lost', 502, ...Array<'busy'>(10).fill('busy'), 'hang'];
    network.faults.GET = ['lost', 503];
    for (const id of range(1, 5)) {
      ping(id);
      await advance(50);
    }
    await advance(35_000);
    expect([pinged(), codes]).toEqual([range(1, 5), []]);
    expect(frames).toEqual(range(1, 5).map((id) => JSON.stringify({ pong: { id } })));
  });

  test('batches frames up to a limit, and sends a larger one alone', async () => {
    const { ping } = await open();
    for (const [index, size] of [30_000, 30_000, 30_000, 70_000, 0].entries()) ping(index + 1, 'x'.repeat(size));
    await advance(100);
    expect([network.batches, pinged()]).toEqual([[2, 1, 1, 1], range(1, 5)]);
  });

  test.each([
    [[502, 502, 502, 502], 1006],
    [[409], 1006],
    [[404], 1006],
    [[413], 1009],
  ])('ends after the statuses %j with %i, and sends nothing after the hole', async (statuses, code) => {
    const { codes, ping } = await open();
    network.faults.POST = [...statuses];
    ping(1);
    await advance(50);
    ping(2);
    await advance(3_000);
    expect([codes, pinged(), network.streams.size]).toEqual([[code], [], 0]);
  });

  test("reports the node's close code, although a POST failed first", async () => {
    const { codes, ping } = await open();
    network.faults.POST = [404];
    ping(1);
    await advance(100);
    server.disconnect(4102);
    await advance(3_000);
    expect(codes).toEqual([4102]);
  });

  test('sends its last frames when it is closed, and reports nothing more', async () => {
    const { stream, frames, codes, ping } = await open();
    ping(1);
    stream.close();
    await advance(100);
    expect([network.batches, frames, codes, network.streams.size]).toEqual([[1], [], [], 0]);
  });
});

test('a response that arrives with the close is used before the close is reported', async () => {
  vi.stubGlobal('fetch', async () => new Response('data: {}\n\nevent: close\ndata: {"code":4001}\n\n'));
  const order: string[] = [];
  const onFrame = (): void => void Promise.resolve().then(() => order.push('frame'));
  openStream('http://server', '?level=5', false, { onOpen() {}, onFrame, onClose: () => order.push('close') });
  await advance(100);
  expect(order).toEqual(['frame', 'close']);
});

test("a proxy's own page in place of a poll ends the connection", async () => {
  const onClose = vi.fn();
  network.faults.GET = [200];
  openStream('http://server', '?level=5', true, { onOpen() {}, onFrame() {}, onClose });
  await advance(100);
  expect(onClose.mock.calls).toEqual([[1006, undefined]]);
});
