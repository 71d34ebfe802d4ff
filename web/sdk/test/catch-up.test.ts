// Catching up over a bad network, and saving how far it has got.

import { beforeEach, expect, test } from 'vitest';
import type { Positions } from '../src';
import { advance, listen, newClient, range } from './fake-client';
import { FakeServer } from './fake-server';

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  for (const room of ['a', 'b']) server.create(room);
});

const store = (room: string, count: number): unknown => range(1, count).map(() => server.append(room, { message: { text: 'missed' } }));
const START: Positions = { installation: 'first', rooms: { a: 1, b: 1 } };

test('connections that gain nothing back off, and one that brings an event resets that', async () => {
  const { client } = await listen(server);
  const stop = client.on('ready', () => setTimeout(() => server.disconnect()));
  server.disconnect();
  await advance(60_000);
  expect(server.all('hello').length).toBeLessThan(25);

  stop();
  while (client.connection.state !== 'open') await advance(100);
  server.post('a');
  await advance(100);
  server.disconnect();
  await advance(300);
  expect(client.connection.state).toBe('open');
});

test('pages shrink until the network carries them', async () => {
  store('a', 300);
  server.refuse = (name, { limit }) => {
    if (name === 'history' && limit! > 30) server.disconnect();
    return undefined;
  };
  const { seqs } = await listen(server, { positions: START });
  await advance(30_000);
  expect(seqs.a).toEqual(range(2, 301));
});

test('a page that did not fit behind another is requested again without an error', async () => {
  for (const room of ['a', 'b']) store(room, 20);
  server.refuse = (name) => (name === 'history' && server.all('history').length === 2 ? 'busy' : undefined);
  const { seqs, errors } = await listen(server, { positions: START });
  expect([seqs, errors]).toEqual([{ a: range(2, 21), b: range(2, 21) }, []]);
});

test('a room that was lost while no client ran is reported', async () => {
  server.setRole('b', null);
  const client = newClient(server, { positions: START });
  const removed: string[] = [];
  client.rooms.on('removed', (room) => removed.push(room));
  client.start();
  await advance(1_000);
  expect(removed).toEqual(['b']);
});

test('applying the changes gives the positions, and a message changes one room', async () => {
  const { client } = await listen(server, { positions: { installation: 'first', rooms: { a: 1, lost: 7 } } });
  const changes: unknown[] = [];
  const stop = client.on('message', () => changes.push(client.takePositionChanges().rooms));
  await advance(1);
  expect(client.takePositionChanges()).toEqual({ installation: 'first', rooms: { a: 1, b: 1, lost: null } });
  server.post('b', 2);
  await advance(100);
  stop();
  server.setRole('a', null);
  await advance(100);
  expect([...changes, client.takePositionChanges().rooms]).toEqual([{ b: 2 }, { b: 3 }, { a: null }]);

  server.installation = 'second';
  server.rooms.clear();
  server.create('c');
  server.disconnect();
  await advance(1_000);
  expect(client.takePositionChanges()).toEqual({ installation: 'second', rooms: { b: null, c: 1 } });
});
