// What a client restores after a reconnect, and how it survives its token callback and the server's refusals.

import { beforeEach, expect, test, vi } from 'vitest';
import { RequestError } from '../src';
import { isTemporary, mayReconnect } from '../src/codes';
import { CLOSES, ERRORS } from '../src/generated/types';
import { RoomViewer } from '../src/viewer';
import { accessToken, advance, listen, newClient } from './fake-client';
import { FakeServer, ME } from './fake-server';

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
});

const never = (): Promise<string> => new Promise(() => undefined);
const problem = (code: string): Response => Response.json({ code }, { status: 401 });
const FAULTS: [string, () => string | Promise<string>][] = [
  ['hangs', never],
  ['rejects', () => Promise.reject(new Error('backend down'))],
  ['returns an error page', () => '<html>502 Bad Gateway</html>'],
  ['returns nothing', () => ''],
  ['returns an object', () => ({ access: 'secret' }) as never],
];

test.each([...FAULTS, ['returns a word', () => 'secret']])('a token callback that %s is reported and retried', async (_, fault) => {
  vi.stubGlobal('fetch', async () => problem('unauthenticated'));
  const { client, errors } = await listen(server, {
    getToken: vi.fn(() => accessToken() as string | Promise<string>).mockImplementationOnce(fault),
  });
  await advance(11_000);
  expect([client.connection.state, errors.length]).toEqual(['open', 1]);
  expect(errors[0]!.message).not.toMatch(/secret|html/);
});

test.each(FAULTS)("a viewer's token callback that %s is reported and retried", async (_, fault) => {
  const getToken = vi.fn(() => accessToken() as string | Promise<string>).mockImplementationOnce(fault);
  const viewer = new RoomViewer({ url: 'http://server', room: 'a', getToken, open: server.open });
  const errors: Error[] = [];
  viewer.on('error', (error) => errors.push(error));
  server.checkToken = () => 4102;
  viewer.start();
  await advance(15_000);
  expect([errors.length, server.all('hello').map(({ token }) => token)]).toEqual([1, [accessToken()]]);
});

test('after `stop` and `start`, a hanging callback is not waited for', async () => {
  const { client, errors } = await listen(server, { getToken: vi.fn(async () => accessToken()).mockImplementationOnce(never) });
  client.stop();
  client.start();
  await advance(100);
  expect(client.connection.state).toBe('open');
  await advance(20_000);
  expect([client.connection.state, errors]).toEqual(['open', []]);
});

test('a callback that fails after a refused token is retried with back-off', async () => {
  server.checkToken = () => 4101;
  const getToken = vi.fn<() => Promise<string>>().mockRejectedValue(new Error('backend down')).mockResolvedValueOnce(accessToken());
  await listen(server, { getToken });
  expect(getToken.mock.calls.length).toBeLessThan(10);
});

test('an expired JWT is replaced once; a second refusal, or a permanent error of the callback, stops the client', async () => {
  const fetch = vi.fn(async () => problem('token_expired'));
  vi.stubGlobal('fetch', fetch);
  const refused = await listen(server, { getToken: () => 'a.b.c' });
  const denied = await listen(server, { getToken: () => Promise.reject(new RequestError('unauthenticated', 'signed out')) });
  expect([refused.client.connection.state, denied.client.connection.state, fetch.mock.calls.length]).toEqual(['stopped', 'stopped', 2]);
  expect(refused.errors).toMatchObject([{ code: 'token_expired' }]);
  fetch.mockResolvedValueOnce(problem('token_expired')).mockResolvedValueOnce(Response.json({ user: ME, access: 't', expires_in_s: 600 }));
  refused.client.start();
  await advance(1_000);
  expect(refused.client.connection.state).toBe('open');
});

test.each(['connected', 'stopped'])('`start` gets a new token after the server revoked the session of a %s client', async (state) => {
  let login = 'first';
  const { client } = await listen(server, { getToken: () => accessToken(login) });
  if (state === 'stopped') client.stop();
  login = 'second';
  server.checkToken = (token) => (token === accessToken(login) ? undefined : 4102);
  server.disconnect(4102);
  await advance(60_000);
  expect(server.all('hello')).toHaveLength(1);
  client.start();
  await advance(1_000);
  expect(client.connection.state).toBe('open');
});

test("the server's retry delay is honoured", async () => {
  vi.stubGlobal('fetch', async () => Response.json({ code: 'rate_limited' }, { status: 429, headers: { 'retry-after': '20' } }));
  const getToken = vi.fn(() => accessToken()).mockReturnValueOnce('a.b.c');
  const { client } = await listen(server, { getToken });
  await advance(18_000);
  expect(getToken).toHaveBeenCalledOnce();
  await advance(2_000);
  expect(client.connection.state).toBe('open');
});

test('the retry delay of a refused upgrade is honoured', async () => {
  server.checkToken = () => (server.all('hello').length === 1 ? 1006 : undefined);
  await listen(server, { open: () => Object.assign(server.open(), { retryAfterMs: 20_000 }) });
  await advance(18_000);
  expect(server.all('hello')).toHaveLength(1);
  await advance(2_000);
  expect(server.all('hello')).toHaveLength(2);
});

test('a client that is stopped by its `ready` listener stays stopped', async () => {
  const client = newClient(server);
  client.on('ready', () => client.stop());
  client.start();
  await advance(300_000);
  expect([client.connection.state, server.all('hello').length]).toEqual(['idle', 1]);
});

test('watches and a status can be set offline, and the watches survive reconnects', async () => {
  const client = newClient(server);
  client.watch(['ann']);
  client.presence('busy');
  await advance(60_000);
  client.start();
  for (const ms of [1_000, 60_000]) {
    await advance(ms);
    server.disconnect();
  }
  await advance(1_000);
  expect(server.all('watch')).toMatchObject([{ users: ['ann'] }, { users: ['ann'] }, { users: ['ann'] }]);
  expect(server.all('presence')).toMatchObject([{ status: 'busy' }]);
});

test('a watch that is refused for now is sent again, unless it was replaced', async () => {
  const { client } = await listen(server);
  server.refuse = () => (server.all('watch').length <= 2 ? 'rate_limited' : undefined);
  client.watch(['ann']);
  client.watch(['bob']);
  await advance(10_000);
  expect(server.all('watch')).toMatchObject([{ users: ['ann'] }, { users: ['bob'] }, { users: ['bob'] }]);
});

test('the lists of retryable codes agree with the generated tables', () => {
  for (const [code, { temporary }] of Object.entries(ERRORS)) expect([code, isTemporary(code)]).toEqual([code, temporary]);
  for (const [code, { reconnect }] of Object.entries(CLOSES)) expect([code, mayReconnect(Number(code))]).toEqual([code, reconnect]);
});

test("a user's status is not sent for the next user of the client", async () => {
  const { client } = await listen(server);
  client.presence('busy');
  await advance(1_000);
  client.stop();
  server.user = 'next';
  client.start();
  await advance(1_000);
  expect([client.connection.state, server.all('presence').length]).toEqual(['open', 1]);
});
