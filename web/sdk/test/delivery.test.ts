// Ordered delivery: where it starts, what it costs, and how it treats the room log, failures and shared pages.

import { beforeEach, expect, test, vi } from 'vitest';
import type { Channel, ChatMessage } from '../src';
import { advance, listen, newClient, range } from './fake-client';
import { FakeServer, OTHER } from './fake-server';

let server: FakeServer;
beforeEach(() => {
  server = new FakeServer();
  server.create('a');
});

const store = (room: string, count: number) => range(1, count).map(() => server.append(room, { message: { text: 'missed' } }));

test('`message` has flat messages, and an unknown event only advances the position', async () => {
  const { client } = await listen(server);
  const messages: ChatMessage[] = [];
  client.on('message', (message) => messages.push(message));
  server.append('a', { poll: {} } as never);
  const event = server.append('a', { message: { text: 'hi', reply: 1 } });
  server.broadcast('a', { event });
  await advance(1_000);
  expect(messages).toEqual([
    { room: 'a', seq: 3, ordinal: 1, at: event.at, storedAt: event.at, user: OTHER, cmid: '', text: 'hi', reply: 1 },
  ]);
  expect(client.positions).toEqual({ installation: 'first', rooms: { a: 3 } });
});

test('a long backlog stays out of the room log, but marks the room as encrypted', async () => {
  const { client, seqs } = await listen(server);
  server.post('a');
  server.append('a', { encryption_enabled: {} });
  store('a', 20_000);
  server.post('a');
  await advance(10_000);
  expect(seqs.a).toEqual(range(2, 20_004));
  expect(client.rooms.all.get('a')!.log.spans.map(({ from, events }) => [from, events.length])).toEqual([
    [2, 1],
    [20_004, 1],
  ]);
  expect(client.rooms.encrypted.get('a')).toBe(3);
});

test('without a listener nothing is fetched, and a later listener starts at the head', async () => {
  const client = newClient(server);
  const [live, ordered] = [[] as number[], [] as number[]];
  client.rooms.on('live', ({ seq }) => live.push(seq));
  client.start();
  await advance(1_000);
  server.disconnect();
  store('a', 500);
  server.create('new');
  await advance(10_000);
  client.rooms.on('event', ({ seq }) => ordered.push(seq));
  server.post('a');
  await advance(1_000);
  expect([live, ordered, server.all('history')]).toEqual([[502], [502], []]);
});

test('a reconnect costs no request for a room that is quiet or resumed, and at most four run at once', async () => {
  for (const n of range(1, 1_000)) server.create(`room ${n}`);
  const { client, seqs } = await listen(server);
  server.post('a');
  await advance(100);
  server.disconnect();
  server.post('a');
  for (const n of range(1, 20)) server.post(`room ${n}`);
  const history = client.connection.history.bind(client.connection);
  let [running, most] = [0, 0];
  vi.spyOn(client.connection, 'history').mockImplementation((query) => {
    most = Math.max(most, ++running);
    return history(query).finally(() => running--);
  });
  await advance(10_000);
  expect([seqs.a, Object.keys(seqs).length, server.all('history').length, most]).toEqual([[2, 3], 21, 20, 4]);
});

test('rooms whose history fails are reported and retried, and hold up no other room', async () => {
  const broken = range(1, 8).map((n) => `broken ${n}`);
  for (const room of [...broken, 'z']) server.create(room);
  const { seqs, errors } = await listen(server);
  server.refuse = (_, { room }) => (broken.includes(room) ? 'unavailable' : undefined);
  server.disconnect();
  for (const room of [...broken, 'z']) server.post(room);
  await advance(500);
  expect(seqs).toEqual({ z: [2] });
  await advance(100_000);
  expect(errors[0]).toMatchObject({ code: 'unavailable' });
  server.refuse = () => undefined;
  await advance(20_000);
  expect(broken.map((room) => seqs[room])).toEqual(broken.map(() => [2]));
});

test('a permanent refusal is not retried for ever, and news starts another attempt', async () => {
  const { seqs } = await listen(server);
  server.refuse = (name) => (name === 'history' ? 'forbidden' : undefined);
  server.disconnect();
  server.post('a');
  await advance(600_000);
  expect(server.all('history')).toHaveLength(5);
  server.refuse = () => undefined;
  server.post('a');
  await advance(1_000);
  expect(seqs.a).toEqual([2, 3]);
});

test('stopping inside a listener ends delivery at that event and leaves no timer', async () => {
  const { client, seqs } = await listen(server);
  client.rooms.on('event', ({ seq }) => seq === 10 && client.stop());
  server.disconnect();
  store('a', 300);
  await advance(20_000);
  expect([seqs.a, client.positions.rooms, vi.getTimerCount()]).toEqual([range(2, 10), { a: 10 }, 0]);
  client.start();
  await advance(1_000);
  expect(seqs.a).toEqual(range(2, 301));
});

test('what was posted between a removal and a new invitation is not delivered', async () => {
  const { seqs } = await listen(server);
  server.post('a');
  server.setRole('a', null);
  server.post('a', 5);
  server.setRole('a', 'member');
  server.announce('a');
  server.post('a');
  await advance(1_000);
  expect(seqs.a).toEqual([2, 9, 10]);
});

test('a removal that was undone while offline does not drop the room', async () => {
  const { client, seqs } = await listen(server);
  server.post('a');
  await advance(100);
  server.disconnect();
  server.setRole('a', null);
  server.setRole('a', 'member');
  await advance(1_000);
  server.post('a');
  await advance(100);
  expect([client.rooms.all.has('a'), seqs.a]).toEqual([true, [2, 3, 4, 5]]);
});

test('messages received just before a removal are delivered, although history is no longer readable', async () => {
  server.create('brief', null);
  const { seqs } = await listen(server);
  server.setRole('brief', 'member');
  server.announce('brief');
  server.post('brief', 2);
  server.setRole('brief', null);
  await advance(1_000);
  expect(seqs.brief).toEqual([3, 4]);
});

test('the search for a join does not read old history', async () => {
  server.create('large', null);
  store('large', 5_000);
  const { seqs } = await listen(server);
  await advance(300_000);
  server.setRole('large', 'member');
  server.announce('large');
  await advance(1_000);
  expect([seqs.large, server.all('history').length]).toEqual([[5_002], 1]);
});

test('another installation resets positions, whether current or saved', async () => {
  const { client, seqs } = await listen(server);
  const resets: string[] = [];
  client.rooms.on('reset', (installation) => resets.push(installation));
  server.post('a', 8);
  await advance(100);
  const { positions } = client;
  server.disconnect();
  server.installation = 'second';
  server.create('a');
  server.post('a', 2);
  const restarted = await listen(server, { positions });
  server.post('a');
  await advance(1_000);
  expect([resets, seqs.a, restarted.seqs.a]).toEqual([['second'], [...range(2, 9), 4], [4]]);
});

test('saved positions wait for a listener, and invalid ones are refused', async () => {
  store('a', 4);
  const client = newClient(server, { positions: { installation: 'first', rooms: { a: 3 } } });
  client.start();
  await advance(1_000);
  const seqs: number[] = [];
  client.on('message', ({ seq }) => seqs.push(seq));
  await advance(1_000);
  expect(seqs).toEqual([4, 5]);
  expect(() => newClient(server, { positions: { installation: 'first', rooms: { a: '3' as never } } })).toThrow('client.positions');
});

test('a page that shares a socket gets everything, through `behind` and a change of leader', async () => {
  const listeners: ((message: unknown) => void)[] = [];
  const channel = (own: number): Channel => ({
    listen: (listener) => (listeners[own] = listener),
    post: (message) => void setTimeout(() => listeners[1 - own]?.(structuredClone(message))),
  });
  const [first, second] = [
    await listen(server, { share: { channel: channel(0) } }),
    await listen(server, { share: { channel: channel(1) } }),
  ];
  first.client.shared!.lead();
  await advance(1_000);
  server.fallBehind('a');
  server.post('a', 300);
  await advance(5_000);
  expect(second.seqs.a).toEqual(range(2, 302));
  first.client.shared!.follow();
  server.post('a', 30);
  second.client.shared!.lead();
  await advance(5_000);
  expect([first.seqs.a, second.seqs.a]).toEqual([range(2, 332), range(2, 332)]);
});

test('after `behind`, the log and the listeners share each page', async () => {
  const { seqs } = await listen(server);
  server.post('a');
  await advance(1_000);
  server.fallBehind('a');
  server.post('a', 250);
  await advance(5_000);
  expect(seqs.a).toEqual(range(2, 253));
  expect(server.all('history').map(({ after }) => after)).toEqual([2, 202]);
});
