// Retention, disappearing messages and the purge of deleted channels.
// @module-tag quick

import { contiguousSeq, unreadOf, uuidv7, type Page, type RoomState } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { asKept, foldOf, hashOf } from '../../sdk/src/fold';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { connect, PATIENT, postFile, postMany } from '../src/privacy';

let node: HubbubNode, api: Api, admin: Person, ann: Person, ben: Person;

const set = (room: string, changes: object, by: Person | null = ann) => api.ask('PATCH', `/v1/rooms/${room}/retention`, by, changes);
const texts = (room: string) => expect.poll(() => api.texts(ann, room), PATIENT);
const state = (room: string) => api.ask<RoomState>('GET', `/v1/rooms/${room}`, ben);

async function floorOf(room: string): Promise<number> {
  const { events } = await api.ask<Page>('GET', `/v1/rooms/${room}/messages?limit=200&level=4`, ben);
  return Math.max(0, ...events.map(({ body }) => (body !== 'erased' && 'history_dropped' in body ? body.history_dropped.through : 0)));
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, ann, ben] = [await api.person('Admin'), await api.person('Ann'), await api.person('Ben')];
});
afterAll(() => node.stop());

test('a blocked or timed-out user cannot change retention or pictures, and changes are audited', async () => {
  const cy = await api.person('Cy');
  const [direct, group] = [await api.room(cy, 'direct', {}, [ann]), await api.room(cy, 'group', {}, [ann])];
  await set(group, { max_age_s: 86_400 }, cy);
  await api.ask('PUT', `/v1/me/blocks/${cy.id}`, ann);
  await expect(set(direct, { max_age_s: 1 }, cy)).rejects.toThrow('your role does not allow');
  await expect(set(direct, { disappear_after_s: 1 }, cy)).rejects.toThrow('does not accept your messages');
  await api.ask('PUT', `/v1/moderation/server/sanctions/${cy.id}`, admin, { kind: 'timeout', seconds: 600 });
  await expect(set(group, { max_age_s: 1 }, cy)).rejects.toThrow('you are timed out');
  await expect(api.ask('DELETE', `/v1/rooms/${group}/picture`, cy)).rejects.toThrow('you are timed out');
  await expect
    .poll(() => api.ask('GET', `/v1/moderation/server/audit?involving=${cy.id}&action=Retention`, admin), PATIENT)
    .toMatchObject({ entries: [{ targets: { max_age_s: '86400' } }] });
});

test('a timer removes only the messages sent while it was on, with their files', async () => {
  const room = await api.room(ann, 'direct', {}, [ben]);
  await api.post(ann, room, 'before');
  await set(room, { disappear_after_s: 3600 }, ben);
  await api.post(ann, room, 'for an hour');
  await set(room, { disappear_after_s: 2 });
  const file = await postFile(node.url, ann, room, 'brief.txt', 'brief');
  await set(room, { disappear_after_s: 0 });
  await api.post(ann, room, 'after');
  await texts(room).toEqual(['before', 'for an hour', 'after']);
  await expect.poll(() => api.ask('GET', `/v1/files/${file}`, ann).catch(String), PATIENT).toMatch(/ 404 /);
  expect((await state(room)).read_ordinal).toBe(0);
  await api.ask('PUT', `/v1/rooms/${room}/read`, ben, { seq: 3, ordinal: 2 });
  expect(await state(room)).toMatchObject({ ordinal: 4, read_ordinal: 3 });
});

test('a workspace limit covers existing, archived and new channels, and a channel cannot extend it', async () => {
  const workspace = await api.room(ann, 'workspace', { name: 'Acme' }, []);
  const create = async (name: string) => {
    const channel = await api.room(ann, 'channel', { name, workspace }, []);
    await api.post(ann, channel, name);
    return channel;
  };
  const [longer, archived, outside] = [await create('longer'), await create('archived'), await api.room(ann, 'group', {}, [])];
  await api.post(ann, outside, 'stays');
  await set(longer, { max_age_s: 3600 });
  await api.ask('PATCH', `/v1/rooms/${archived}`, ann, { name: 'archived', workspace, archived: true });
  await set(workspace, { max_age_s: 1 });
  for (const channel of [longer, archived]) await texts(channel).toEqual([]);
  await texts(await create('new')).toEqual([]);
  expect(await api.texts(ann, outside)).toEqual(['stays']);
  expect(await api.ask('GET', `/v1/rooms/${longer}/retention`, ann)).toEqual({
    max_age_s: 3600,
    workspace_max_age_s: 1,
    disappear_after_s: 0,
  });
  await expect(set(workspace, { disappear_after_s: 5 })).rejects.toThrow(/not allowed for workspaces/);
});

test('unread counts, resume and state hashes stay correct, and a retry does not bring a message back', { tags: 'extended' }, async () => {
  const room = await api.room(ann, 'group', {}, [ben]);
  const clients = [await connect(node.url, ben), await connect(node.url, ben)] as const;
  const loaded = () => clients.map((client) => client.rooms.all.get(room)!);
  const unread = () => expect.poll(() => loaded().map((each) => unreadOf(each.state, each.log)), PATIENT);
  const headers = { authorization: `Bearer ${ann.access}`, 'content-type': 'application/json', 'idempotency-key': uuidv7() };
  const post = async () =>
    (
      await fetch(`${node.url}/v1/rooms/${room}/messages`, {
        method: 'POST',
        headers,
        body: JSON.stringify({ text: `secret <@${ben.id}>` }),
      })
    ).json();
  try {
    for (const client of clients) await client.rooms.freshen(room);
    const landed = await post();
    await api.ask('PATCH', `/v1/rooms/${room}/messages/2`, ann, { text: `secret edit <@${ben.id}>` });
    await postMany(node.url, ann, room, 300);
    await unread().toEqual([301, 301]);
    clients[1].connection.stop();
    await set(room, { max_age_s: 1 });
    // The floor passes the messages and their deletions, except for a remainder that is not worth an event.
    await expect.poll(() => floorOf(room), PATIENT).toBeGreaterThan(303 + 301 - 64);
    await set(room, { max_age_s: 0 });
    expect(await post()).toEqual(landed);
    const { seq } = await api.post(ann, room, 'new');
    clients[1].connection.start();

    await expect.poll(() => loaded().map(({ log }) => contiguousSeq(log)), PATIENT).toEqual([seq, seq]);
    await unread().toEqual([1, 1]);
    const { hash } = await api.ask<{ hash: string }>('GET', `/v1/rooms/${room}/state_hash?from=1&to=500`, ben);
    for (const { log, state: own } of loaded()) {
      expect(own.mentions ?? []).toEqual([]);
      expect(JSON.stringify([log.spans, [...log.marks]])).not.toContain('secret');
      expect(await hashOf(foldOf(room, asKept(log.spans[0]!.events).slice(0, 500)))).toBe(hash);
    }
    expect(await api.ask<Page>('GET', `/v1/rooms/${room}/messages?compact=true&after=0`, ben)).toMatchObject({
      from: 1,
      to: seq,
      events: [{ seq }],
      marks: [],
    });
    const { receipts } = await api.ask<{ receipts: { user: string; seq: number }[] }>('GET', `/v1/rooms/${room}/receipts`, ann);
    expect(receipts.find(({ user }) => user === ben.id)?.seq ?? 0).toBeLessThan(2);
  } finally {
    for (const client of clients) client.connection.stop();
  }
});

test('owners set the maximum age, moderators the timer, and members can read both', async () => {
  const room = await api.room(ann, 'group', {}, [ben]);
  const read = (by: Person | null) => api.ask('GET', `/v1/rooms/${room}/retention`, by);
  for (const changes of [{ max_age_s: 60 }, { disappear_after_s: 60 }])
    for (const [by, status] of [
      [null, 401],
      [admin, 404],
      [ben, 403],
    ] as const)
      await expect(set(room, changes, by)).rejects.toThrow(` ${status} `);
  await expect(read(null)).rejects.toThrow(' 401 ');
  await expect(read(admin)).rejects.toThrow(' 404 ');
  for (const bad of [{ max_age_s: -1 }, { max_age_s: 1.5 }, { max_age_s: 2 ** 32 }, { days: 1 }])
    await expect(set(room, bad)).rejects.toThrow(' 400 ');
  await api.ask('PUT', `/v1/rooms/${room}/members/${ben.id}`, ann, { role: 'moderator' });
  await expect(set(room, { max_age_s: 60, disappear_after_s: 60 }, ben)).rejects.toThrow(' 403 ');
  await set(room, { disappear_after_s: 90 }, ben);
  expect(await read(ben)).toEqual({ max_age_s: 0, workspace_max_age_s: 0, disappear_after_s: 90 });
});

test("a deleted channel's messages are purged, and timers survive a crash", async () => {
  const workspace = await api.room(ann, 'workspace', { name: 'Purge' }, []);
  const [channel, group] = [await api.room(ann, 'channel', { name: 'doomed', workspace }, []), await api.room(ann, 'group', {}, [])];
  await api.post(ann, channel, 'purge me');
  expect(node.command(['export', channel, '--events'])).toContain('purge me');
  await set(group, { disappear_after_s: 2 });
  await api.post(ann, group, 'brief');
  await api.ask('DELETE', `/v1/rooms/${channel}`, ann);
  await node.kill();
  await node.run();
  await texts(group).toEqual([]);
  await expect.poll(() => node.command(['export', channel, '--events']), PATIENT).not.toContain('purge me');
});
