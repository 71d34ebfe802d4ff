// The stream writer when requests fail or the stream is lost, and the hook that follows streams.

import { expect, test, vi } from 'vitest';
import { RequestError, SYSTEM_USER, type Ask, type Asking, type MessageStream } from '../src';
import { buttonsOf, openStream } from '../src/bots';
import { useStreams } from '../src/react';
import { ANN, FakeServer, renderHook, step } from './react-harness';
import { ROOM } from './world';

/** Records each request as its last path segment and body, and fails with the codes that are queued. */
function server() {
  const [requests, failures] = [[] as [string, unknown][], [] as string[]];
  const ask = async (path: string, { body }: Asking = {}) => {
    requests.push([path.split('/').at(-1)!, body]);
    const code = failures.shift();
    if (code) throw new RequestError(code, code, 0);
    return { id: 's', length: 0, ...(path.endsWith('finish') && { outcome: 'complete', seq: 2 }) };
  };
  return { requests, failures, ask: ask as Ask };
}

test('appends are batched at byte offsets, repeated after a failure, and continue on a lost stream', async () => {
  const { requests, failures, ask } = server();
  const stream = await openStream(ask, ROOM, { key: 'k' });
  requests.length = 0;
  failures.push('unavailable');
  for (const text of ['ü', '\ud83d']) stream.append(text);
  await stream.flush();
  failures.push('not_found');
  stream.append('\udc4b');
  expect(await stream.finish({ buttons: [{ id: 'a', label: 'A' }] })).toMatchObject({ seq: 2 });
  expect(requests).toEqual([
    ['append', { text: 'ü', offset: 0 }],
    ['append', { text: 'ü', offset: 0 }],
    ['append', { text: '👋', offset: 2 }],
    ['streams', { key: 'k', text: 'ü' }],
    ['append', { text: '👋', offset: 2 }],
    ['finish', { text: 'ü👋', custom: { 'hubbub:buttons': [{ id: 'a', label: 'A' }] } }],
  ]);
});

test('a permanent refusal reaches the next call', async () => {
  const { failures, ask } = server();
  const stream = await openStream(ask, ROOM);
  failures.push('not_found', 'not_found');
  await expect(stream.flush()).rejects.toMatchObject({ code: 'not_found' });
  expect(() => stream.append('more')).toThrow('not_found');
});

test('malformed buttons are left out', () => {
  const valid = { id: 'a', label: 'A' };
  expect(buttonsOf({ 'hubbub:buttons': [null, 7, { id: 1, label: 'B' }, { id: 'c', label: {} }, valid] })).toEqual([valid]);
  expect([buttonsOf({ 'hubbub:buttons': 'a' }), buttonsOf(undefined)]).toEqual([[], []]);
});

test('useStreams loads the text so far, follows a restart, and drops a stream that its node has lost', async () => {
  const fake = new FakeServer();
  const stream = (version: number, text: string): MessageStream => ({ id: 's', room: ROOM, user: ANN, version, text });
  let streams = [stream(4, 'So far')];
  fake.fetch.mockImplementation(async () => Response.json({ rooms: [], streams }));
  const signal = (update: MessageStream) =>
    step(() => fake.push({ signal: { room: ROOM, user: SYSTEM_USER, kind: 'stream', data: JSON.stringify(update) } }));
  const hook = await renderHook(fake.client, () => useStreams(ROOM));
  await vi.waitFor(() => step().then(() => expect(hook.current).toEqual(streams)));
  await signal(stream(5, ', so good'));
  expect(hook.current).toEqual([stream(5, 'So far, so good')]);
  await signal(stream(0, ''));
  await signal(stream(1, 'Again'));
  expect(hook.current).toEqual([stream(1, 'Again')]);
  streams = [];
  await vi.waitFor(() => step(undefined, 3_000).then(() => expect(hook.current).toEqual([])));
});
