// Which client sends an outbox, and what `stored` reports.

import { beforeEach, expect, test, vi } from 'vitest';
import { MemoryOutbox, OUTBOX_MAX, type Custom } from '../src';
import { advance, listen, newClient, range } from './fake-client';
import { FakeServer, LATENCY_MS } from './fake-server';

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  server.create('a');
});

const sent = (): string[] => server.all('post').map(({ text }) => text);

test('a post before the connection opens needs no set-up, and carries the head as `after`', async () => {
  server.post('a', 5);
  const client = newClient(server);
  const entry = await client.post('a', 'first');
  client.connection.start();
  await advance(1_000);
  expect(server.all('post')).toMatchObject([{ text: 'first', after: 6 }]);
  expect([client.outbox.entries, await client.stored(entry)]).toEqual([[], { seq: 7 }]);
});

test.each([undefined, new MemoryOutbox()])('`hold(false)` keeps a client from sending (store: %o)', async (outbox) => {
  const client = newClient(server, { outbox });
  client.outbox.hold(false);
  client.start();
  await client.post('a', 'held');
  await advance(1_000);
  expect(sent()).toEqual([]);
});

test('of pages that share a store, only the holder sends', async () => {
  const outbox = new MemoryOutbox();
  const [holder, other] = [newClient(server, { outbox }), newClient(server, { outbox })];
  holder.outbox.hold(true);
  for (const client of [holder, other]) client.connection.start();
  const entry = await other.post('a', 'once');
  await advance(1_000);
  expect(sent()).toEqual([]);
  await holder.outbox.reload();
  await advance(1_000);
  expect([sent(), await other.stored(entry)]).toEqual([['once'], { seq: 2 }]);
});

test('`start` sends what an earlier client left in the store, before new messages', async () => {
  const outbox = new MemoryOutbox();
  await newClient(server, { outbox }).post('a', 'left');
  await advance(10);
  const client = newClient(server, { outbox });
  void client.post('a', 'new');
  client.start();
  await advance(1_000);
  expect(sent()).toEqual(['left', 'new']);
});

test('an entry whose response was lost is confirmed by its fetched event', async () => {
  const { client } = await listen(server);
  const entry = await client.post('a', 'once');
  await advance(LATENCY_MS);
  server.disconnect();
  server.refuse = (name) => (name === 'post' ? 'busy' : undefined);
  await advance(1_000);
  expect([await client.stored(entry), client.outbox.entries]).toEqual([{ seq: 2 }, []]);
});

test('refused, oversized and discarded entries reject, and block nothing', async () => {
  const { client } = await listen(server);
  server.refuse = (_, { text }) => (text === 'bad' ? 'forbidden' : undefined);
  const entries = await Promise.all(['bad', 'é'.repeat(40_000), 'good'].map((text) => client.post('a', text)));
  await advance(5_000);
  client.stop();
  entries.push(await client.post('a', 'discarded'));
  await client.outbox.discard(entries[3]!.cmid);
  const outcomes = await Promise.all(entries.map((entry) => client.stored(entry).catch((error: unknown) => error)));
  expect(outcomes).toMatchObject([{ code: 'forbidden' }, { code: 'too_long' }, { seq: 2 }, { code: 'not_found' }]);
});

test('a full outbox keeps its failed entries, and accepts a new one after a discard', async () => {
  const outbox = new MemoryOutbox();
  const error = { code: 'forbidden', message: '' };
  for (const at of range(1, OUTBOX_MAX)) {
    await outbox.put({ cmid: String(at), room: 'a', act: { post: { text: 'bad' } }, at, after: 0, state: 'failed', error });
  }
  const { client } = await listen(server, { outbox });
  await expect(client.post('a', 'refused')).rejects.toMatchObject({ code: 'busy' });
  expect(outbox.entries.size).toBe(OUTBOX_MAX);
  await client.outbox.discard('1');
  await client.post('a', 'good');
  await advance(1_000);
  expect([sent(), outbox.entries.size]).toEqual([['good'], OUTBOX_MAX - 1]);
});

test('entries that the server could not parse reject without being sent, and block nothing', async () => {
  const { client } = await listen(server);
  const nested = (levels: number): Custom => (levels === 1 ? {} : { inner: nested(levels - 1) });
  const circular: Custom = {};
  circular.self = circular;
  // The frame and the request are two of the 32 levels.
  const customs = [nested(31), circular, { big: 1n }, nested(30)];
  const entries = await Promise.all(customs.map((custom, index) => client.send('a', { text: String(index), custom })));
  await advance(5_000);
  expect(sent()).toEqual(['3']);
  const outcomes = await Promise.all(entries.map((entry) => client.stored(entry).catch((error: unknown) => error)));
  expect(outcomes).toMatchObject([{ code: 'bad_request' }, { code: 'bad_request' }, { code: 'bad_request' }, { seq: 2 }]);
});

test('`stop` cancels the timer of a postponed send', async () => {
  const { client } = await listen(server);
  server.refuse = (name) => (name === 'post' ? 'busy' : undefined);
  await client.post('a', 'later');
  await advance(60_000);
  vi.spyOn(Math, 'random').mockReturnValue(1);
  for (const count = sent().length; sent().length === count;) await advance(100);
  await advance(1_000);
  client.stop();
  await advance(1_000);
  expect(vi.getTimerCount()).toBe(0);
});
