// Moderation, privacy and the assistant for signed-in viewers, who post in an open room without being members.
// @module-tag quick

import { strFromU8, unzipSync } from 'fflate';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { deleteAccount, exportData, untilErased } from '../src/privacy';
import { Actor } from './support/actor';
import { ViewerSocket } from './support/viewer-socket';

let node: HubbubNode, model: ModelServer, admin: Actor, key: Actor, owner: Actor, moderator: Actor, viewer: Actor;

beforeAll(async () => {
  model = await ModelServer.start();
  node = await HubbubNode.start([], model.env);
  admin = await Actor.signUp(node.url, 'Admin');
  key = await admin.apiKey('rooms', 'moderation');
  [owner, moderator, viewer] = await Actor.several(node.url, 'Olga', 'Mo', 'Vera');
});
afterAll(() => node.stop().finally(() => model.stop()));

/** Opens a group, or a channel of the workspace. */
async function openRoom(workspace?: string): Promise<string> {
  const room = await owner.create(workspace ? 'channel' : 'group', [moderator], { workspace });
  await owner.setRole(room, moderator, 'moderator');
  await key.ask(`PUT /server/rooms/${room}/access`, { viewers: 'anyone', post: true, react: true });
  return room;
}

async function watching(user: Actor, ...rooms: string[]): Promise<ViewerSocket> {
  const socket = await ViewerSocket.open(user);
  for (const room of rooms) expect(await socket.subscribe({ room })).toBe('subscribed');
  return socket;
}

describe.each(['group', 'channel'])('in a %s', (kind) => {
  const open = async () => openRoom(kind === 'channel' ? await owner.create('workspace', [moderator]) : undefined);

  test('slow mode and announcement-only mode apply to viewers', async () => {
    const room = await open();
    await moderator.ask(`PUT /rooms/${room}/posting`, { slow_mode_seconds: 3600 });
    expect(await viewer.ask(`GET /rooms/${room}/posting`)).toMatchObject({ limits: { slow_mode_seconds: 3600 }, exempt: false });
    await viewer.post(room);
    await expect(viewer.post(room)).rejects.toThrow(/slow mode is on: wait \d+ s/);
    for (const user of [admin, moderator, moderator]) await user.post(room);

    await key.ask(`PUT /rooms/${room}/posting`, { announcement_only: true });
    await expect(viewer.post(room)).rejects.toThrow('only moderators can post');
    await moderator.ask(`PUT /rooms/${room}/posting`, {});
    await viewer.post(room);
  });

  test('a timed-out viewer keeps reading but cannot post or react', async () => {
    const room = await open();
    const socket = await watching(viewer, room);
    await key.sanction(room, viewer, 'timeout', 'cool down');
    const seq = await moderator.post(room, 'still visible');
    await expect(viewer.post(room)).rejects.toThrow('you are timed out: cool down');
    expect(await viewer.status(`PUT /rooms/${room}/messages/${seq}/reactions/👍`)).toBe(403);
    await eventually(async () => socket.text()).toContain('still visible');
  });

  test('a ban ends the subscription to that room alone, until it is lifted', async () => {
    const [room, other] = [await open(), await open()];
    const socket = await watching(viewer, room, other);
    await moderator.sanction(room, viewer, 'ban', 'spam');
    await eventually(async () => socket.all('unsubscribed')).toEqual([{ room, reason: 'banned' }]);
    expect(await socket.subscribe({ room })).toBe('forbidden');
    await expect(viewer.post(room)).rejects.toThrow('you are banned: spam');
    expect(await viewer.ask(`GET /rooms/${room}/posting`)).toMatchObject({ sanction: { kind: 'ban', reason: 'spam' } });
    expect(await moderator.ask(`GET /moderation/${room}/sanctions`)).toMatchObject({ sanctions: [{ user: viewer.id, channel: room }] });

    await moderator.post(room, 'after the ban');
    await viewer.post(other, 'elsewhere');
    await eventually(async () => socket.text()).toContain('elsewhere');
    expect(socket.text()).not.toContain('after the ban');

    await moderator.ask(`DELETE /moderation/${room}/sanctions/${viewer.id}`);
    expect(await socket.subscribe({ room })).toBe('subscribed');
    await viewer.post(room);
  });

  test("a moderator reports, deletes and bulk-deletes a viewer's messages", async () => {
    const room = await open();
    const first = await viewer.post(room, 'one');
    for (const text of ['two', 'three']) await viewer.post(room, text);
    await moderator.post(room, 'kept');
    const report = await moderator.report(room, first);
    expect(await key.ask(`GET /reports/${report}`)).toMatchObject({ report: { author: viewer.id }, reported: ['one'] });
    await moderator.ask(`DELETE /rooms/${room}/messages/${first}?reason=spam`);
    expect(await moderator.ask(`POST /rooms/${room}/bulk-delete`, { user: viewer.id })).toEqual({ deleted: 2 });
    expect(await moderator.texts(room)).toEqual(['kept']);
  });
});

test("a workspace's rules and bans reach the viewers of its channels", async () => {
  const workspace = await owner.create('workspace', [moderator]);
  const room = await openRoom(workspace);
  await owner.ask(`POST /moderation/${workspace}/rules`, { rules: [{ name: 'Ads', kind: 'words', action: 'block', values: ['casino'] }] });
  await expect(viewer.post(room, 'visit my casino')).rejects.toThrow('blocked by a moderation rule');
  const socket = await watching(viewer, room);
  await owner.sanction(workspace, viewer, 'ban');
  await eventually(async () => socket.all('unsubscribed')).toEqual([{ room, reason: 'banned' }]);
  expect(await socket.subscribe({ room })).toBe('forbidden');
});

describe("a group's moderators", () => {
  test('see and change nothing else in the server scope', async () => {
    const [room, other, user] = [await openRoom(), await openRoom(), await Actor.signUp(node.url, 'Uma')];
    await admin.sanction('server', user, 'timeout');
    await owner.sanction(other, user, 'ban');
    expect(await moderator.ask(`GET /moderation/${room}/sanctions`)).toEqual({ sanctions: [] });
    expect(await moderator.status(`DELETE /moderation/${room}/sanctions/${user.id}`)).toBe(404);
    for (const path of [`/moderation/${room}/rules`, `/moderation/${room}/audit`, `/reports?scope=${room}`])
      expect(await moderator.status(`GET ${path}`), path).toBe(400);
    expect(await moderator.status(`POST /moderation/${room}/rules`, { rules: [] })).toBe(400);
    expect(await admin.ask('GET /moderation/server/sanctions')).toMatchObject({ sanctions: [{ user: user.id, kind: 'timeout' }] });

    await admin.sanction('server', user, 'ban');
    await owner.ask(`DELETE /moderation/${other}/sanctions/${user.id}`);
    expect(await admin.ask(`GET /admin/users?q=${user.name}`)).toMatchObject({ users: [{ disabled: true }] });
  });

  test('remove a member with a ban, and cannot sanction their peers or the owner', async () => {
    const [room, member] = [await openRoom(), await Actor.signUp(node.url, 'Max')];
    const ban = (by: Actor, user: Actor) => by.status(`PUT /moderation/${room}/sanctions/${user.id}`, { kind: 'ban' });
    await owner.setRole(room, member, 'member');
    expect([await ban(viewer, member), await ban(member, viewer), await ban(moderator, owner)]).toEqual([404, 403, 403]);
    expect([await ban(moderator, moderator), await ban(moderator, member)]).toEqual([403, 200]);
    await eventually(() => member.rooms()).toEqual([]);
    await expect(member.post(room)).rejects.toThrow('you are banned');
    expect(await key.ask(`POST /server/rooms/${room}/members`, { add: [{ user: member.id }] })).toMatchObject({ failed: 1 });
  });

  test('can lift restrictions in a closed group, where only an API key adds them', async () => {
    const room = await owner.create('group');
    const restrict = async (who: Actor) => [
      await who.status(`PUT /rooms/${room}/posting`, { slow_mode_seconds: 5 }),
      await who.status(`PUT /moderation/${room}/sanctions/${viewer.id}`, { kind: 'ban' }),
    ];
    expect([await restrict(owner), await restrict(key)].flat()).toEqual([400, 400, 200, 200]);
    await owner.ask(`PUT /rooms/${room}/posting`, {});
    await owner.ask(`DELETE /moderation/${room}/sanctions/${viewer.id}`);
    expect(await owner.ask(`GET /rooms/${room}/posting`)).toMatchObject({ limits: { slow_mode_seconds: 0 } });
    expect(await owner.ask(`GET /moderation/${room}/sanctions`)).toEqual({ sanctions: [] });
  });
});

test("a viewer's messages and reactions are exported, and erased with the account", async () => {
  const [room, user] = [await openRoom(), await Actor.signUp(node.url, 'Erin')];
  const root = await moderator.post(room, 'kept');
  await user.post(room, 'secret message');
  await user.post(room, 'secret reply', { thread: { root } });
  await user.ask(`PUT /rooms/${room}/messages/${root}/reactions/🎉`);
  const archive = unzipSync(new Uint8Array(await (await fetch(await exportData(node.url, user))).arrayBuffer()));
  const exported = (name: string): unknown => JSON.parse(strFromU8(archive[name]!));
  expect(exported('messages.json')).toMatchObject([{ text: 'secret message' }, { text: 'secret reply' }]);
  expect(exported('reactions.json')).toMatchObject([{ room, seq: root, emoji: '🎉' }]);
  expect((await watching(viewer, room)).text()).toContain('Erin');

  expect(await untilErased(node.url, await deleteAccount(node.url, user))).toMatchObject({ messages: 2 });
  expect(await moderator.texts(room)).toEqual(['kept']);
  const late = (await watching(viewer, room)).text();
  expect(late).toContain('kept');
  expect(late).not.toMatch(/secret|Erin|"on":true/);
});

test('a viewer follows no thread, and gets no activity from the room', async () => {
  const room = await openRoom();
  const root = await viewer.post(room, 'a question');
  await viewer.post(room, 'a detail', { thread: { root } });
  await moderator.post(room, `<@${viewer.id}> <@${owner.id}> an answer`, { thread: { root } });
  await eventually(() => owner.read('/activity')).toContain(room);
  await eventually(() => moderator.ask(`GET /rooms/${room}/threads/${root}`)).toMatchObject({ summary: { replies: 2 } });
  expect([await viewer.read('/activity'), await viewer.read('/me/threads')].join()).not.toContain(room);
});

test("the assistant ignores a viewer's question", async () => {
  const [room, assistant] = [await openRoom(), await admin.assistant()];
  await owner.ask(`PATCH /rooms/${room}/assistant`, { enabled: true });
  await viewer.post(room, `<@${assistant.id}> from a viewer`);
  await moderator.post(room, `<@${assistant.id}> from a member`);
  // A room's questions are answered in order.
  const call = await model.next();
  expect(call.prompt).toContain('from a member');
  call.finish('Done.');
});
