// Broken responses in every kind of request, paged history, and the encodings that replace missing globals.

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { FilesApi, ServerClient, TransferApi } from '../src';
import { fromBase64Url, toBase64, utf8, utf8Length } from '../src/encoding';
import { queryString } from '../src/http';
import { ask } from '../src/rest';
import { advance, newClient } from './fake-client';
import { FakeServer } from './fake-server';

const JSON_TYPE = { 'content-type': 'application/json' };
const broken = (init?: ResponseInit): Response =>
  new Response(new ReadableStream({ pull: (stream) => stream.error(new TypeError('terminated')) }), init);
const FAULTS: [string, () => Response][] = [
  ['breaks off', broken],
  ['ends early', () => new Response('{"id":', { headers: JSON_TYPE })],
  ['is empty', () => new Response('', { headers: JSON_TYPE })],
  ['stalls', () => new Response(new ReadableStream())],
  ["is a proxy's page", () => new Response('<html>Sign in to the Wi-Fi</html>')],
  ['is a truncated error', () => broken({ status: 409, headers: { 'content-type': 'application/problem+json' } })],
  ["is a proxy's rate limit", () => new Response('slow down', { status: 429 })],
];

test.each(FAULTS)('a response that %s is a temporary error, which the server client retries', async (_, fault) => {
  const fetch = vi.fn(async () => fault());
  vi.stubGlobal('fetch', fetch);
  const { auth, rest } = newClient(new FakeServer());
  const calls = [rest.me(), auth.logIn('ann', 'password'), new FilesApi(auth).addEmoji('workspace', 'wave', new Blob())];
  const errors = Promise.all(calls.map((call) => call.catch((error: unknown) => error)));
  await advance(120_000);
  expect(await errors).toMatchObject(calls.map(() => ({ name: 'RequestError', temporary: true })));

  fetch.mockResolvedValueOnce(fault()).mockResolvedValueOnce(Response.json({ id: 'ann' }));
  const user = new ServerClient({ base: 'http://server', apiKey: 'key' }).upsertUser({ external_id: 'ann' });
  await advance(20_000);
  expect([await user, vi.getTimerCount()]).toEqual([{ id: 'ann' }, 0]);
});

test('an import whose response breaks off rejects with a `RequestError`', async () => {
  vi.stubGlobal('fetch', async () => broken());
  await expect(new TransferApi(newClient(new FakeServer()).auth).import(new Blob())).rejects.toMatchObject({ code: 'offline' });
});

test.each([202, 204])('a %i without content resolves with undefined', async (status) => {
  vi.stubGlobal('fetch', async () => new Response(null, { status }));
  expect(await ask('http://server', '/', null)).toBeUndefined();
});

test("an aborted upload rejects with the signal's reason", async () => {
  const controller = new AbortController();
  vi.stubGlobal(
    'fetch',
    (_: string, { signal }: RequestInit) => new Promise((_resolve, reject) => signal!.addEventListener('abort', reject)),
  );
  const upload = new FilesApi(newClient(new FakeServer()).auth).upload('a', new Blob(['x']), { signal: controller.signal });
  await advance(0);
  controller.abort('cancelled');
  await expect(upload).rejects.toBe('cancelled');
});

test('resuming an upload that has expired rejects with `not_found`', async () => {
  // The response to HEAD has the headers of a problem, and no body.
  vi.stubGlobal('fetch', async () => new Response(null, { status: 404, headers: { 'content-type': 'application/problem+json' } }));
  const upload = new FilesApi(newClient(new FakeServer()).auth).upload('a', new Blob(['x']), { resume: 'expired' });
  const error = upload.catch((reason: unknown) => reason);
  await advance(120_000);
  expect(await error).toMatchObject({ code: 'not_found' });
});

test('a blob without `arrayBuffer`, as in React Native, is uploaded as it is', async () => {
  const fetch = vi.fn(async (_url: string, _init: RequestInit) =>
    Response.json({}, { headers: { location: '/id', 'upload-offset': '1' } }),
  );
  vi.stubGlobal('fetch', fetch);
  const slice = { size: 1 };
  await new FilesApi(newClient(new FakeServer()).auth).upload('a', { size: 1, type: '', slice: () => slice } as unknown as Blob);
  expect(fetch.mock.calls[1]![1]).toMatchObject({ method: 'PATCH', body: slice });
});

test('history applies edits, leaves out deleted messages, and fills its limit from short pages', async () => {
  const server = new FakeServer();
  server.create('a');
  server.post('a', 6);
  server.pageSize = 2;
  const marks = [server.append('a', { edit: { target: 6, text: 'edited' } }), server.append('a', { delete: { target: 5 } })];
  vi.stubGlobal('fetch', async (url: string) => {
    const query = Object.fromEntries([...new URL(url).searchParams].map(([name, value]) => [name, Number(value)]));
    return Response.json({ ...server.page({ ...query, room: 'a' }), marks });
  });
  const client = newClient(server);
  const newest = await client.history('a', { limit: 3 });
  expect(newest).toMatchObject({ messages: [{ seq: 4 }, { seq: 6, text: 'edited' }, { seq: 7, text: 'hello' }], before: 4 });
  expect(await client.history('a', { before: newest.before, limit: 2 })).toMatchObject({
    messages: [{ seq: 2 }, { seq: 3 }],
    before: null,
  });
  await expect(client.history('a', { limit: 0 })).rejects.toThrow('positive integer');
});

test("the encodings agree with Node's, also for broken surrogate pairs", async () => {
  const text = fc.string({ unit: fc.constantFrom('\ud83d', '\ude00', '👋', '\0', '\uffff', 'é', 'a', '%', '&', '+', ' ', '?', '~') });
  const agrees = fc.property(text, (value) => {
    const bytes = Buffer.from(value);
    expect([utf8(value), utf8Length(value), toBase64(value)]).toEqual([bytes.toString('latin1'), bytes.length, bytes.toString('base64')]);
    expect(fromBase64Url(bytes.toString('base64url'))).toBe(bytes.toString('latin1'));
    expect(new URLSearchParams(queryString({ none: undefined, value, n: 0 })).get('value') ?? '').toBe(bytes.toString());
  });
  await fc.assert(agrees, { seed: 54 });
});

test('only the route decides whether a body that is not JSON is a download', async () => {
  const request = (path: string, headers = {}): Promise<unknown> => {
    vi.stubGlobal('fetch', async () => new Response('# Notes', { headers }));
    return ask('http://server', path, null);
  };
  for (const path of ['/v1/rooms/a/documents/b/export?format=markdown', '/v1/rooms/a/archive', '/v1/files/a', '/v1/hooks/a']) {
    expect(await request(path)).toBeUndefined();
  }
  await expect(request('/v1/me/export', { 'content-disposition': 'attachment' })).rejects.toMatchObject({ code: 'unavailable' });
});
