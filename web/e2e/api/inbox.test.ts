// The inbox, unread counts and transcripts over REST, for users and for API keys.
// @module-tag quick

import { InboxApi, trackUnread, unreadCount, type InboxPage, type Transcript } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';

let backend: Backend;
beforeAll(async () => {
  backend = await Backend.start();
});
afterAll(() => backend.stop());

const post = async (room: string, { id }: AppUser, text: string): Promise<number> =>
  (await backend.server.post({ room, user: id, text })).seq;

async function inboxAs({ id }: AppUser): Promise<InboxPage> {
  const response = await fetch(`${backend.node.url}/v1/inbox`, {
    headers: { authorization: `Bearer ${backend.apiKey}`, 'hubbub-user': id },
  });
  expect(response.status).toBe(200);
  return (await response.json()) as InboxPage;
}

test("a row has the room's data, its last message and its participants, with external ids for keys", async () => {
  const [ann, bob] = [await backend.user(), await backend.user()];
  const quiet = await backend.room(ann);
  const { id: room } = await backend.server.ensureRoom({ external_id: 'ticket-1', members: [ann.id, bob.id], custom: { state: 'open' } });
  await post(room, ann, 'own');
  const [edited, deleted] = [await post(room, bob, 'draft'), await post(room, bob, 'deleted')];
  await bob.client.auth.ask(`/v1/rooms/${room}/messages/${edited}`, { method: 'PATCH', body: { text: 'final' } });
  await backend.server.deleteMessage(room, deleted);

  const inbox = new InboxApi(ann.client.auth.ask);
  const first = await inbox.list({ limit: 1, archived: false });
  const last_message = { seq: edited, text: 'final', author: { user: bob.id } };
  expect(first.rooms).toMatchObject([{ room, external_id: 'ticket-1', custom: { state: 'open' }, unread: 1, ordinal: 3, last_message }]);
  expect(await inbox.list({ cursor: first.cursor })).toEqual({ rooms: [expect.objectContaining({ room: quiet, unread: 0 })] });
  expect((await ann.client.rest.room(room)).unread).toBe(1);

  const disclosed = ({ rooms }: InboxPage): string[] => rooms[0]!.participants.filter((each) => each.external_id).map(({ user }) => user);
  expect([disclosed(first), disclosed(await inboxAs(ann))]).toEqual([[ann.id], [ann.id, bob.id].toSorted()]);

  trackUnread(ann.client);
  ann.client.start();
  await eventually(() => [...ann.client.rooms.all.values()].map(unreadCount).toSorted((a, b) => a - b)).toEqual([0, 1]);
});

test('timeline counts leave out replies that were sent only to a thread, except in a direct room', async () => {
  const [ann, bob] = [await backend.user(), await backend.user()];
  const { id: group } = await backend.server.ensureRoom({ external_id: 'threads', members: [ann.id, bob.id] });
  const direct = (await bob.client.rest.createRoom({ kind: 'direct', settings: {}, members: [ann.id] }, crypto.randomUUID())).room;
  for (const room of [group, direct]) {
    const root = await post(room, bob, 'root');
    for (const broadcast of [false, true, false])
      await bob.client.auth.ask(`/v1/rooms/${room}/messages`, { method: 'POST', body: { text: 'reply', thread: { root, broadcast } } });
  }
  const counts = async (timeline: boolean) => {
    const { rooms } = await new InboxApi(ann.client.auth.ask).unread({ timeline });
    return Object.fromEntries(rooms.map(({ room, unread, uncounted }) => [room, [unread, uncounted.length]]));
  };
  expect(await counts(false)).toEqual({ [group]: [4, 0], [direct]: [4, 0] });
  expect(await counts(true)).toEqual({ [group]: [2, 2], [direct]: [4, 0] });
});

test('members and keys page through finished messages', async () => {
  const [ann, stranger] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann);
  const [first, deleted] = [await post(room, ann, 'first'), await post(room, ann, 'deleted'), await post(room, ann, 'last')];
  await ann.client.auth.ask(`/v1/rooms/${room}/messages/${first}/reactions/${encodeURIComponent('👍')}`, { method: 'PUT' });
  await backend.server.deleteMessage(room, deleted);

  const inbox = new InboxApi(ann.client.auth.ask);
  const newest = await inbox.transcript(room, { limit: 1 });
  const older = await inbox.transcript(room, { before: newest.before });
  expect([...older.messages, ...newest.messages]).toMatchObject([
    { text: 'first', reactions: [{ emoji: '👍', count: 1, users: [ann.id], own: true }] },
    { text: 'last' },
  ]);
  const all = await backend.server.ask<Transcript>(`/v1/server/rooms/${room}/transcript`, { query: { after: 0 } });
  expect([all.messages.map(({ text }) => text), all.before, all.after]).toEqual([['first', 'last'], undefined, undefined]);
  await expect(new InboxApi(stranger.client.auth.ask).transcript(room)).rejects.toMatchObject({ code: 'not_found' });
});

test('labels filter the inbox, and have limits', async () => {
  const { server } = backend;
  const ann = await backend.user();
  const ticket = { external_id: 'labelled', members: [ann.id], labels: ['vip', 'open', 'vip'] };
  const [{ id: room, labels }, other] = [await server.ensureRoom(ticket), await backend.room(ann)];
  expect(labels).toEqual(['open', 'vip']);
  await server.setRoomLabels(other, ['open']);
  await server.setRoomCustom(room, { total: 1 });
  const inbox = new InboxApi(ann.client.auth.ask);
  expect((await inbox.list({ labels: ['vip', 'open'] })).rooms).toMatchObject([{ room, labels }]);
  expect((await server.as(ann.id).inbox({ labels: ['open'] })).rooms).toHaveLength(2);

  await server.setRoomLabels(room, []);
  expect((await server.ensureRoom(ticket)).labels).toBeUndefined();
  expect((await inbox.list({ labels: ['vip'] })).rooms).toEqual([]);
  for (const invalid of [[''], ['a b'], ['a,b'], ['x'.repeat(65)], range(1, 17).map(String)]) {
    const refusal = { code: 'bad_request', message: expect.stringContaining('`labels`') };
    await expect(server.setRoomLabels(room, invalid)).rejects.toMatchObject(refusal);
    await expect(server.ensureRoom({ external_id: 'invalid', labels: invalid })).rejects.toMatchObject(refusal);
  }
  const byMember = ann.client.auth.ask(`/v1/server/rooms/${room}/labels`, { method: 'PUT', body: { labels: ['vip'] } });
  await expect(byMember).rejects.toMatchObject({ code: 'unauthenticated' });
});

test('a room is hidden from one user until its next message, whatever else happens in it', async () => {
  const [ann, bob, stranger] = [await backend.user(), await backend.user(), await backend.user()];
  const room = await backend.room(ann, bob);
  const seq = await post(room, bob, 'first');
  const inbox = new InboxApi(ann.client.auth.ask);
  const counts = async (): Promise<number[]> =>
    [await inbox.list(), await inbox.list({ hidden: true }), await inboxAs(bob)].map(({ rooms }) => rooms.length);
  await inbox.hide(room, 1);
  await backend.server.editMessage(room, seq, { text: 'edited' });
  expect(await counts()).toEqual([0, 1, 1]);
  await post(room, bob, 'second');
  expect(await counts()).toEqual([1, 0, 1]);
  await backend.server.as(ann.id).hide(room);
  expect(await counts()).toEqual([0, 1, 1]);
  await inbox.unhide(room);
  expect(await counts()).toEqual([1, 0, 1]);
  await expect(new InboxApi(stranger.client.auth.ask).hide(room)).rejects.toMatchObject({ code: 'not_found' });
});

test('bad parameters are refused', async () => {
  const user = await backend.user();
  const queries = ['cursor=wrong', 'limit=0', 'limit=201', 'kind=workspace', 'kind=other', 'sort=name', 'labels=a,,b', 'hidden=maybe'];
  for (const path of [
    ...queries.map((query) => `/v1/inbox?${query}`),
    `/v1/rooms/${await backend.room(user)}/transcript?before=2&after=1`,
  ]) {
    await expect(user.client.auth.ask(path), path).rejects.toMatchObject({ code: 'bad_request' });
  }
});
