// Which logs a client keeps under `maxCachedEvents`, and that eviction loses nothing.

import { beforeEach, expect, test } from 'vitest';
import type { Client } from '../src';
import { logBudget } from '../src/log-budget';
import { advance, listen, newClient, range } from './fake-client';
import { FakeServer } from './fake-server';

const ROOMS = range(1, 20).map(String);
let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  for (const room of ROOMS) server.create(room);
});

const sizeOf = (client: Client, room: string): number => client.rooms.all.get(room)!.log.spans.flatMap(({ events }) => events).length;

async function post(rooms: string[], count: number): Promise<void> {
  for (const room of rooms) server.post(room, count);
  await advance(1_000);
}

async function settle(loading: Promise<unknown>): Promise<void> {
  await Promise.all([loading, advance(1_000)]);
}

test('the least recently changed rooms keep only their newest event, and listeners miss nothing', async () => {
  const { client, seqs } = await listen(server, { maxCachedEvents: 20 });
  const rooms = ROOMS.slice(0, 5);
  await post(rooms, 10);
  expect(rooms.map((room) => sizeOf(client, room))).toEqual([1, 1, 1, 10, 10]);
  expect(Object.values(seqs)).toEqual(rooms.map(() => range(2, 11)));
  expect(server.all('history')).toEqual([]);
});

test('the default budget is 5,000 events', () => {
  const sizes = new Map<string, number>();
  const budget = logBudget(
    (room) => sizes.get(room) ?? 0,
    (room) => sizes.delete(room),
  );
  const remaining = [2_500, 2_500, 1].map((size, index) => {
    sizes.set(ROOMS[index]!, size);
    budget.update(ROOMS[index]!);
    budget.enforce();
    return [...sizes.keys()];
  });
  expect(remaining).toEqual([['1'], ['1', '2'], ['2', '3']]);
});

test('without any budget, a client still resumes and delivers a backlog in order', async () => {
  const { client, seqs } = await listen(server, { maxCachedEvents: 0 });
  await post(['1'], 5);
  server.disconnect();
  server.pageSize = 10;
  await post(['1'], 30);
  await post(['1'], 5);
  expect(server.all('hello')[1]!.resume).toEqual([{ room: '1', seq: 6 }]);
  expect([seqs['1'], sizeOf(client, '1')]).toEqual([range(2, 41), 1]);
});

test('shown and retained rooms are exempt until they are released', async () => {
  const { client } = await listen(server, { maxCachedEvents: 5 });
  const releases = [client.rooms.retain('2'), client.rooms.retain('2')];
  client.show(['1']);
  releases[0]!();
  releases[0]!();
  await post(['1', '2'], 30);
  expect([sizeOf(client, '1'), sizeOf(client, '2')]).toEqual([30, 30]);
  client.show([]);
  releases[1]!();
  await post(['3'], 1);
  expect([sizeOf(client, '1'), sizeOf(client, '2')]).toEqual([1, 1]);
});

test('an evicted room reloads from history, and stays until 16 others have been read', async () => {
  const { client } = await listen(server, { maxCachedEvents: 0 });
  await post(['1'], 30);
  for (const room of ROOMS.slice(0, 16)) await settle(client.rooms.freshen(room));
  expect(sizeOf(client, '1')).toBe(31);
  await settle(client.rooms.load('17', {}));
  expect(sizeOf(client, '1')).toBe(1);
});

test("the client's own catch-up does not count as reading", async () => {
  const { client } = await listen(server, { maxCachedEvents: 0 });
  server.fallBehind('1');
  await post(['1'], 30);
  expect([client.rooms.all.get('1')!.log.head, sizeOf(client, '1')]).toEqual([32, 1]);
});

test.each([-1, NaN])('a budget of %d is refused', (maxCachedEvents) => {
  expect(() => newClient(server, { maxCachedEvents })).toThrow('maxCachedEvents');
});
