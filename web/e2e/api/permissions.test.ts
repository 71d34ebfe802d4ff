// Who may do what where features meet: direct rooms, blocks, sanctions, reports, posting modes, archiving and deletion.

import type { Pictures, ReportContext } from '@hubbub/sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { FolderClient } from '../src/folder';
import { png } from '../src/media';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { LOOPBACK, subscribed } from '../src/notified';
import { PushService } from '../src/push-service';
import { Actor, team } from './support/actor';
import { Socket } from './support/socket';

let node: HubbubNode, model: ModelServer, pushes: PushService, admin: Actor, ann: Actor, ben: Actor, cy: Actor;

beforeAll(async () => {
  [model, pushes] = [await ModelServer.start(), await PushService.start()];
  node = await HubbubNode.start([], { ...LOOPBACK, ...model.env });
  admin = await Actor.signUp(node.url, 'Admin');
  [ann, ben, cy] = await Actor.several(node.url, 'Ann', 'Ben', 'Cy');
  await admin.assistant();
});
afterAll(async () => {
  model?.stop();
  pushes?.stop();
  await node?.stop();
});

const pair = () => Actor.several(node.url, 'Me', 'Peer');
const setPicture = (by: Actor, room: string) => by.files.status('PUT', `/v1/rooms/${room}/picture`, png(8, 8));

/** Ann owns it, Ben is a moderator of the workspace, and the others are members. */
async function moderatedTeam(...others: Actor[]) {
  const rooms = await team(ann, ben, cy, ...others);
  await ann.setRole(rooms.workspace, ben, 'moderator');
  return rooms;
}

describe('direct rooms', () => {
  /** Stores a message, a document and an earlier file version, and returns the routes that delete them. */
  async function contentOf(user: Actor, room: string): Promise<string[]> {
    const folder = new FolderClient(node.url, user, room);
    await folder.put(user.name, 'two', (await folder.put(user.name, 'one')).file);
    const { id } = await user.ask<{ id: string }>(`POST /rooms/${room}/documents`, { title: 'Notes', text: 'private' });
    const paths = [`messages/${await user.post(room)}`, `documents/${id}`, `folder/versions?path=${user.name}`];
    return paths.map((path) => `DELETE /rooms/${room}/${path}`);
  }
  const statuses = (by: Actor, routes: string[]) => Promise.all(routes.map((route) => by.status(route)));

  test('each member deletes only their own content, also after a block', { tags: 'quick' }, async () => {
    const [me, peer] = await pair();
    const room = await me.direct(peer);
    const [mine, theirs] = [await contentOf(me, room), await contentOf(peer, room)];
    const crosswise = async () => [...(await statuses(peer, mine)), ...(await statuses(me, theirs))];
    expect(await crosswise()).toEqual(Array(6).fill(403));
    await me.ask(`PUT /me/blocks/${peer.id}`);
    expect(await crosswise()).toEqual(Array(6).fill(403));
    expect([...(await statuses(me, mine)), ...(await statuses(peer, theirs))]).toEqual(Array(6).fill(200));
    await eventually(() => peer.texts(room)).toEqual([]);
  });

  test('each member deletes only their own folder files, also after a block', async () => {
    const [me, peer] = await pair();
    const room = await me.direct(peer);
    const [mine, theirs] = [new FolderClient(node.url, me, room), new FolderClient(node.url, peer, room)];
    const { file } = await mine.put('notes.txt', 'private');
    await expect(theirs.set('notes.txt', undefined, file)).rejects.toThrow(' 403 ');
    await me.ask(`PUT /me/blocks/${peer.id}`);
    await mine.set('notes.txt', undefined, file);
    expect(await theirs.contents()).toEqual({});
  });

  test('neither member can set a maximum age, but either can set a timer', async () => {
    const retention = `PATCH /rooms/${await ann.direct(ben)}/retention`;
    for (const user of [ann, ben]) {
      expect(await user.status(retention, { max_age_s: 1 })).toBe(403);
      expect(await user.ask(retention, { disappear_after_s: 3600 })).toMatchObject({ max_age_s: 0, disappear_after_s: 3600 });
    }
  });

  test('a user controls all of their chat with the assistant', async () => {
    const room = await ann.direct(await ann.assistant());
    const question = await ann.post(room);
    (await model.next()).finish('An answer');
    await eventually(() => ann.texts(room)).toEqual(['hello', 'An answer']);
    await ann.ask(`DELETE /rooms/${room}/messages/${question + 1}`);
    await eventually(() => ann.texts(room)).toEqual(['hello']);
    expect(await ann.ask(`PATCH /rooms/${room}/retention`, { max_age_s: 3600 })).toMatchObject({ max_age_s: 3600 });
  });
});

describe('blocks', () => {
  test('a blocked user cannot add the blocker to any kind of room', { tags: 'quick' }, async () => {
    const [me, peer] = await pair();
    const shared = await peer.create('workspace', [me]);
    const existing = [await peer.create('group'), await peer.create('workspace'), await peer.create('channel', [], { workspace: shared })];
    const additions = [
      () => peer.create('group', [me]),
      () => peer.create('workspace', [me]),
      () => peer.create('channel', [me], { workspace: shared }),
      ...existing.map((room) => () => peer.setRole(room, me, 'member')),
    ];
    await me.ask(`PUT /me/blocks/${peer.id}`);
    for (const add of additions) await expect(add()).rejects.toThrow('does not accept your messages');
    expect(await me.rooms()).toEqual([shared]);
    await me.ask(`DELETE /me/blocks/${peer.id}`);
    for (const add of additions) await add();
  });

  test("a blocked user's typing does not reach the direct room", async () => {
    const [me, peer] = await pair();
    const [direct, control] = [await me.direct(peer), await me.direct(ann)];
    await me.ask(`PUT /me/blocks/${peer.id}`);
    const [mine, theirs, anns] = [await Socket.open(me), await Socket.open(peer), await Socket.open(ann)];
    const typedIn = () => mine.all('typing').flatMap(({ room, users }) => (users.length > 0 ? [room] : []));
    theirs.send({ typing: { room: direct, on: true } });
    await theirs.watch(ann);
    anns.send({ typing: { room: control, on: true } });
    await eventually(typedIn).toContain(control);
    expect(typedIn()).not.toContain(direct);
    await me.ask(`DELETE /me/blocks/${peer.id}`);
    theirs.send({ typing: { room: direct, on: true } });
    await eventually(typedIn).toContain(direct);
  });

  test('a block hides presence from REST and from earlier and later watches, until it is lifted', async () => {
    const [me, peer] = await pair();
    await me.create('group', [peer, ann]);
    await Socket.open(me);
    const early = await Socket.open(peer);
    await early.watch(me);
    await eventually(async () => [early.statuses(me).at(-1), await peer.presenceOf(me)]).toEqual(['online', 'online']);

    await me.ask(`PUT /me/blocks/${peer.id}`);
    await eventually(() => early.statuses(me).at(-1)).toBe('offline');
    const late = await Socket.open(peer);
    await late.watch(me);
    expect([await peer.presenceOf(me), await ann.presenceOf(me)]).toEqual(['offline', 'online']);
    expect(late.statuses(me)).not.toContain('online');

    await me.ask(`DELETE /me/blocks/${peer.id}`);
    const seen = async () => [early.statuses(me).at(-1), late.statuses(me).at(-1), await peer.presenceOf(me)];
    await eventually(seen).toEqual(['online', 'online', 'online']);
  });
});

describe('text outside messages', () => {
  test('only a moderator who is not timed out publishes a deletion reason', async () => {
    const { workspace, channel } = await moderatedTeam();
    await ann.setRole(channel, ben, 'moderator');
    const direct = await ann.direct(cy);
    const remove = (by: Actor, room: string, seq: number, reason: string) =>
      by.ask(`DELETE /rooms/${room}/messages/${seq}?reason=${reason}`);
    await remove(cy, channel, await cy.post(channel), 'because-member');
    await remove(cy, direct, await cy.post(direct), 'because-peer');
    const seq = await ben.post(channel);
    await ann.sanction(workspace, ben, 'timeout');
    await remove(ben, channel, seq, 'because-timeout');
    await remove(ann, channel, await cy.post(channel), 'because-owner');
    const pages = async () => (await ann.read(`/rooms/${channel}/messages`)) + (await ann.read(`/rooms/${direct}/messages`));
    await eventually(async () => [...new Set((await pages()).match(/because-\w+/g))]).toEqual(['because-owner']);
    expect([await ann.texts(channel), await ann.texts(direct)]).toEqual([[], []]);
  });

  test("bulk deletion removes a banned user's reactions, and only theirs", async () => {
    const { workspace, channel } = await team(ann, ben, cy);
    const seq = await ann.post(channel);
    const react = (by: Actor, emoji: string) => by.ask(`PUT /rooms/${channel}/messages/${seq}/reactions/${encodeURIComponent(emoji)}`);
    for (const emoji of ['insult', '👎']) await react(ben, emoji);
    await react(cy, '👍');
    await ann.sanction(workspace, ben, 'ban');
    await eventually(() => ben.status(`GET /rooms/${channel}/messages`)).toBe(404);
    await ann.ask(`POST /rooms/${channel}/bulk-delete`, { user: ben.id });
    type Page = { events: { body: { react?: { emoji: string; on: boolean } } }[] };
    const reactions = async () => {
      const { events } = await ann.ask<Page>(`GET /rooms/${channel}/messages`);
      const latest = new Map(events.flatMap(({ body: { react: each } }) => (each ? [[each.emoji, each.on] as const] : [])));
      return [...latest].filter(([, on]) => on).map(([emoji]) => emoji);
    };
    await eventually(reactions).toEqual(['👍']);
  });

  test('a user can use 50 text reactions on a message, including removed ones', async () => {
    const room = await ann.create('group');
    const reactions = `/rooms/${room}/messages/${await ann.post(room)}/reactions`;
    for (let n = 1; n <= 50; n++) await ann.ask(`PUT ${reactions}/word${n}`);
    await ann.ask(`DELETE ${reactions}/word1`);
    await expect(ann.ask(`PUT ${reactions}/word51`)).rejects.toThrow('too many custom reactions');
    for (const emoji of ['word1', encodeURIComponent('👍')]) await ann.ask(`PUT ${reactions}/${emoji}`);
  });
});

describe('reports', () => {
  const details = (by: Actor, id: string) => by.ask<ReportContext & { reported?: string[] }>(`GET /reports/${id}`);

  test('the reported text outlasts edits and deletion, until the report is resolved', async () => {
    const { channel } = await moderatedTeam();
    const seq = await cy.post(channel, 'harmless');
    const message = `/rooms/${channel}/messages/${seq}`;
    await cy.ask(`PATCH ${message}`, { text: 'an insult' });
    const id = await ben.report(channel, seq);
    await cy.ask(`PATCH ${message}`, { text: 'harmless again' });
    expect((await details(ann, id)).reported).toEqual(['an insult']);
    await cy.ask(`DELETE ${message}`);
    await eventually(() => ann.texts(channel)).toEqual([]);
    expect((await details(ann, id)).reported).toEqual(['an insult']);
    await ann.ask(`POST /reports/${id}/resolve`, { outcome: 'handled' });
    expect(await ann.read(`/reports/${id}`)).not.toContain('insult');
  });

  test('the accused cannot remove the reported text by deleting their group', async () => {
    const group = await cy.create('group', [ben]);
    const folder = new FolderClient(node.url, cy, group);
    const before = await folder.usedBytes();
    await folder.put('notes.txt', 'goes with the room');
    const id = await ben.report(group, await cy.post(group, 'an insult'));
    await cy.ask(`DELETE /rooms/${group}`);
    await eventually(() => folder.usedBytes()).toBe(before);
    expect((await details(admin, id)).reported).toEqual(['an insult']);
  });

  test('the accused never sees the reporter, and only an owner can resolve a report about their own message', async () => {
    const { workspace, channel } = await moderatedTeam();
    const [ofModerator, ofOwner] = [await cy.report(channel, await ben.post(channel)), await cy.report(channel, await ann.post(channel))];
    for (const [accused, other, id] of [
      [ben, ann, ofModerator],
      [ann, ben, ofOwner],
    ] as const) {
      expect((await details(other, id)).report.reporters).toMatchObject([{ user: cy.id }]);
      expect((await details(accused, id)).report.reporters).toEqual([]);
      const { reports } = await accused.ask<{ reports: { id: string }[] }>(`GET /reports?scope=${workspace}`);
      expect(reports.find((report) => report.id === id)).toMatchObject({ reporters: [] });
    }
    const dismiss = (by: Actor, id: string) => by.ask(`POST /reports/${id}/resolve`, { outcome: 'dismissed' });
    await expect(dismiss(ben, ofModerator)).rejects.toThrow(' 403 ');
    expect(await dismiss(ann, ofOwner)).toMatchObject({ reporters: [] });
    expect(await ann.ask(`GET /reports?scope=${workspace}`)).toMatchObject({ open: 1, reports: [{ id: ofModerator }] });
  });

  test('a report alerts the moderators by signal and push, except for the accused', async () => {
    const [moderator, accused] = [await subscribed(node.url, pushes, 'Moderator'), await subscribed(node.url, pushes, 'Accused')];
    const [first, second] = [new Actor(node.url, moderator), new Actor(node.url, accused)];
    const { workspace, channel } = await team(ann, first, second, cy);
    for (const user of [first, second]) await ann.setRole(workspace, user, 'moderator');
    const sockets = await Promise.all([first, second, cy].map((user) => Socket.open(user)));
    await cy.report(channel, await second.post(channel, 'an insult'));
    await eventually(() => moderator.device.pushes).toEqual([{ type: 'report', room: workspace, seq: 0, user: moderator.id }]);
    await eventually(() => sockets.map((socket) => socket.signals('reports'))).toEqual([[workspace], [], []]);
    expect(accused.device.pushes).toEqual([]);
  });

  test('a user has at most 100 open reports in a queue', async () => {
    const { channel } = await team(ann, cy);
    const [extra, ids] = [await ann.post(channel), [] as string[]];
    while (ids.length < 100) ids.push(await cy.report(channel, await ann.post(channel)));
    await expect(cy.report(channel, extra)).rejects.toThrow('open reports here');
    await ann.ask(`POST /reports/${ids[0]}/resolve`, { outcome: 'dismissed' });
    await cy.report(channel, extra);
  });

  test("an administrator who has opened the server's queue is alerted", async () => {
    await admin.ask('GET /reports');
    const [socket, room] = [await Socket.open(admin), await ann.create('group', [ben])];
    await ben.report(room, await ann.post(room));
    await eventually(() => socket.signals('reports')).toEqual(['server']);
  });
});

describe('sanctions', () => {
  test("a moderator lifts a member's timeout, but neither their own nor another moderator's", async () => {
    const dee = await Actor.signUp(node.url, 'Dee');
    const { workspace } = await moderatedTeam(dee);
    await ann.setRole(workspace, dee, 'moderator');
    for (const user of [cy, dee]) await ann.sanction(workspace, user, 'timeout');
    const lift = (by: Actor, user: Actor) => by.status(`DELETE /moderation/${workspace}/sanctions/${user.id}`);
    expect([await lift(dee, cy), await lift(dee, dee), await lift(ben, dee)]).toEqual([403, 403, 403]);
    expect([await lift(ben, cy), await lift(ann, dee)]).toEqual([200, 200]);
  });

  test('a timeout suspends the right to recover channels, and the links of a moderator', async () => {
    const [{ workspace }, newcomer] = [await moderatedTeam(), await Actor.signUp(node.url, 'Newcomer')];
    const recover = `POST /rooms/${await ann.create('channel', [], { workspace })}/recover`;
    const { code } = await ben.ask<{ code: string }>(`POST /workspaces/${workspace}/invites`, {});
    await ann.sanction(workspace, ben, 'timeout');
    expect(await ben.status(recover)).toBe(404);
    await expect(newcomer.ask('POST /invites/accept', { code })).rejects.toThrow(/ 404 .*link is suspended/);
    await ann.ask(`DELETE /moderation/${workspace}/sanctions/${ben.id}`);
    await ben.ask(recover);
    expect(await newcomer.ask('POST /invites/accept', { code })).toMatchObject({ workspace });
  });

  test('a timed-out user cannot start a summary, and a removed member stops receiving one', async () => {
    const { workspace, channel } = await team(ann, ben, cy);
    await ann.ask(`PATCH /rooms/${channel}/assistant`, { enabled: true });
    await ann.post(channel, 'We ship today');
    const summarize = (by: Actor) => by.ask(`POST /rooms/${channel}/assistant/summaries`, {});
    await ann.sanction(workspace, cy, 'timeout');
    await expect(summarize(cy)).rejects.toThrow('you are timed out');

    const socket = await Socket.open(ben);
    await summarize(ben);
    const call = (await model.next()).send('The beginning');
    await eventually(() => socket.signals('assistant').join()).toContain('The beginning');
    await ann.ask(`DELETE /rooms/${channel}/members/${ben.id}`);
    await eventually(() => call.isClosed).toBe(true);
  });
});

describe('room states', () => {
  test('in announcement-only mode, members cannot edit, pin or unpin, but can react and delete', async () => {
    const { channel } = await team(ann, cy);
    const messages = `/rooms/${channel}/messages`;
    const [own, announcement] = [`${messages}/${await cy.post(channel)}`, `${messages}/${await ann.post(channel)}`];
    await ann.ask(`PUT /rooms/${channel}/posting`, { announcement_only: true });
    await ann.ask(`PUT ${announcement}/pin`);
    await ann.ask(`PATCH ${announcement}`, { text: 'corrected' });
    await expect(cy.ask(`PATCH ${own}`, { text: 'rewritten' })).rejects.toThrow('only moderators');
    for (const route of [`PUT ${own}/pin`, `DELETE ${announcement}/pin`]) await expect(cy.ask(route)).rejects.toThrow('only moderators');
    await cy.ask(`PUT ${announcement}/reactions/${encodeURIComponent('👍')}`);
    await cy.ask(`DELETE ${own}`);
  });

  test("an archived room's topic, picture and instructions cannot change until it is restored", async () => {
    const room = await ann.create('group');
    const update = (settings: object) => ann.status(`PATCH /rooms/${room}`, { name: 'Old', ...settings });
    const change = async (archived: boolean) => [
      await update({ topic: 'new', archived }),
      await setPicture(ann, room),
      await ann.status(`PATCH /rooms/${room}/assistant`, { instructions: 'new' }),
    ];
    expect(await update({ archived: true })).toBe(200);
    const archived = await ann.status(`POST /rooms/${room}/messages`, { text: 'late' });
    expect(archived).toBeGreaterThanOrEqual(400);
    expect(await change(true)).toEqual([archived, archived, archived]);
    expect(await update({ archived: false })).toBe(200);
    expect(await change(false)).toEqual([200, 204, 200]);
  });

  test.each(['group', 'workspace'] as const)('only the owner deletes a %s, with its members, channels and pictures', async (kind) => {
    const room = await ann.create(kind, [ben, cy]);
    await ann.setRole(room, ben, 'moderator');
    const rooms = kind === 'group' ? [room] : [room, await ann.create('channel', [ben, cy], { workspace: room })];
    for (const each of rooms) await setPicture(ann, each);
    const links = (await ann.ask<Pictures>(`GET /pictures?rooms=${rooms.join()}`)).rooms;
    const pictures = () => Promise.all(links.map(({ url }) => cy.files.status('GET', url)));
    expect(await pictures()).toEqual(rooms.map(() => 200));

    expect(await Promise.all([ben, cy, admin].map((user) => user.status(`DELETE /rooms/${room}`)))).toEqual([403, 403, 404]);
    await ann.ask(`DELETE /rooms/${room}`);
    for (const user of [ann, ben, cy]) {
      await eventually(async () => (await user.rooms()).filter((each) => rooms.includes(each))).toEqual([]);
      for (const each of rooms) await eventually(() => user.status(`GET /rooms/${each}/messages`)).toBe(404);
    }
    await eventually(pictures).toEqual(rooms.map(() => 404));
    expect(await ann.status(`PUT /rooms/${room}/members/${cy.id}`, {})).toBe(404);
    await expect(ann.create('channel', [], { workspace: room })).rejects.toThrow(' 404 ');
  });

  test('an administrator gives a workspace without an enabled owner to one of its members', async () => {
    const owner = await Actor.signUp(node.url, 'Owner');
    const [workspace, group] = [await owner.create('workspace', [ben]), await owner.create('group', [ben])];
    const assign = (by: Actor, user: Actor, room = workspace) => by.status(`POST /admin/workspaces/${room}/owner`, { user: user.id });
    expect(await assign(admin, ben)).toBe(403);
    await admin.ask(`PATCH /admin/users/${owner.id}`, { disabled: true });
    expect([await assign(ben, ben), await assign(admin, ben, group)]).toEqual([403, 404]);
    expect([await assign(admin, admin), await assign(admin, owner), await assign(admin, ben)]).toEqual([400, 400, 200]);
    await eventually(() => ben.ask(`GET /rooms/${workspace}`)).toMatchObject({ role: 'owner' });
  });
});
