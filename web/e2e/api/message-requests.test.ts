// Rooms from strangers are requests, which neither notify nor reveal presence until they are accepted.
// @module-tag quick

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ActivityPage } from '@hubbub/sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { runCommand } from '../src/command';
import { SLACK, zip } from '../src/exports';
import { HubbubNode } from '../src/node';
import { LOOPBACK, subscribed } from '../src/notified';
import { PushService } from '../src/push-service';
import { Actor, team } from './support/actor';
import { Socket } from './support/socket';

let node: HubbubNode, pushes: PushService, admin: Actor, stranger: Actor;

beforeAll(async () => {
  pushes = await PushService.start();
  node = await HubbubNode.start([], { ...LOOPBACK, HUBBUB_CALLS_RING_S: '600' });
  admin = await Actor.signUp(node.url, 'Admin');
  stranger = await Actor.signUp(node.url, 'Stranger');
});
afterAll(async () => {
  pushes?.stop();
  await node?.stop();
});

const newUser = () => Actor.signUp(node.url, 'Me');
const requestsOf = async (user: Actor) =>
  (await user.ask<{ requests: { room: string; declined: boolean }[] }>('GET /me/requests')).requests;
const pending = async (user: Actor) => (await requestsOf(user)).filter(({ declined }) => !declined).map(({ room }) => room);

test('requests are off by default, and only an administrator changes that', async () => {
  expect(await admin.ask('GET /admin/settings')).toMatchObject({ message_requests: false, require_recent_sign_in: true });
  const me = await newUser();
  await stranger.direct(me);
  expect(await requestsOf(me)).toEqual([]);
  expect([await me.status('GET /admin/settings'), await me.status('PATCH /admin/settings', { message_requests: true })]).toEqual([
    403, 403,
  ]);
});

test("a block hides the direct room's online count without message requests", async () => {
  const [me, stalker] = await Actor.several(node.url, 'Me', 'Stalker');
  const [room, group] = [await me.direct(stalker), await me.create('group', [stalker])];
  await me.ask(`PUT /me/blocks/${stalker.id}`);
  const socket = await Socket.open(stalker);
  await Socket.open(me);
  await eventually(() => socket.counts(group).at(-1)).toBe(2);
  expect(Math.max(...socket.counts(room))).toBe(0);
  await me.ask(`DELETE /me/blocks/${stalker.id}`);
  await eventually(() => socket.counts(room).at(-1)).toBe(2);
});

describe('with requests on', () => {
  beforeAll(() => admin.ask('PATCH /admin/settings', { message_requests: true }).then(() => {}));

  test('a request causes no push, inbox entry or ring until it is accepted', async () => {
    const { device, ...person } = await subscribed(node.url, pushes, 'Me');
    const me = new Actor(node.url, person);
    const [direct, group, own] = [await stranger.direct(me), await stranger.create('group', [me]), await me.direct(admin)];
    expect(await requestsOf(me)).toMatchObject([group, direct].map((room) => ({ room, from: stranger.id, declined: false })));
    const mention = (by: Actor, room: string) => by.post(room, `<@${me.id}>`);
    const ring = () => stranger.ask(`POST /rooms/${direct}/call`, { peer: stranger.id });
    const inbox = async () => (await me.ask<ActivityPage>('GET /activity')).items.map(({ room, seq }) => ({ room, seq }));

    for (const room of [direct, group]) await mention(stranger, room);
    await ring();
    const control = { room: own, seq: await mention(admin, own) };
    await eventually(() => device.pushes).toMatchObject([control]);
    await eventually(inbox).toEqual([control]);
    await stranger.ask(`POST /rooms/${direct}/call/leave`, { peer: stranger.id });

    await me.ask(`PUT /me/requests/${group}`);
    expect(await pending(me)).toEqual([direct]);
    const accepted = { room: group, seq: await mention(stranger, group) };
    await eventually(() => device.pushes).toMatchObject([control, accepted]);
    await eventually(inbox).toEqual([accepted, control]);
    await me.ask(`PUT /me/requests/${direct}`);
    await ring();
    await eventually(() => device.pushes).toContainEqual(expect.objectContaining({ type: 'call', room: direct }));
  });

  test('a request reveals neither presence nor an online count until a reply accepts it', async () => {
    const me = await newUser();
    const [theirs, admins] = [await Socket.open(stranger), await Socket.open(admin)];
    const [room, control] = [await stranger.direct(me), await me.direct(admin)];
    await admin.ask(`PUT /me/requests/${control}`);
    await theirs.watch(me);
    const mine = await Socket.open(me);
    await eventually(() => admins.counts(control)).toContain(2);
    const late = await Socket.open(stranger);
    await late.watch(me);
    expect([await stranger.presenceOf(me), await admin.presenceOf(me)]).toEqual(['offline', 'online']);
    expect([...theirs.statuses(me), ...late.statuses(me)]).not.toContain('online');
    expect([...theirs.counts(room), ...late.counts(room)]).not.toContain(2);
    expect(await stranger.ask(`GET /rooms/${room}`)).not.toMatchObject({ online: 2 });

    await me.post(room);
    expect(await requestsOf(me)).toEqual([]);
    const seen = async () => [theirs.statuses(me).at(-1), theirs.counts(room).at(-1), await stranger.presenceOf(me)];
    await eventually(seen).toEqual(['online', 2, 'online']);
    await eventually(() => mine.signals('requests')).not.toEqual([]);
  });

  test('a request sends no live notification and shows no receipt until it is accepted', async () => {
    const me = await newUser();
    const [request, control] = [await stranger.create('group', [me]), await me.create('group', [stranger])];
    const [mine, theirs] = [await Socket.open(me), await Socket.open(stranger)];
    for (const room of [request, control]) mine.send({ delivered: { room, seq: await stranger.post(room, `<@${me.id}>`) } });
    const receipts = (room: string) => JSON.stringify(theirs.all('read').filter((read) => read.room === room));
    await eventually(() => mine.all('notify').map(({ room }) => room)).toEqual([control]);
    await eventually(() => receipts(control)).toContain(me.id);
    expect(receipts(request)).not.toContain(me.id);
    expect(await stranger.read(`/rooms/${request}/receipts`)).not.toContain(me.id);
    await me.ask(`PUT /me/requests/${request}`);
    await eventually(() => stranger.read(`/rooms/${request}/receipts`)).toContain(me.id);
  });

  test('declining closes a direct room until the user accepts it after all', async () => {
    const me = await newUser();
    const room = await stranger.direct(me);
    await me.ask(`DELETE /me/requests/${room}`);
    expect(await requestsOf(me)).toMatchObject([{ room, declined: true }]);
    await expect(stranger.post(room)).rejects.toThrow('does not accept your messages');
    await me.ask(`PUT /me/requests/${room}`);
    await stranger.post(room);
    expect([await me.status(`DELETE /me/requests/${room}`), await admin.status(`PUT /me/requests/${room}`)]).toEqual([404, 404]);
  });

  test('a stranger cannot add a user again who has declined or left', async () => {
    const me = await newUser();
    const [declined, left, accepted] = await Promise.all([1, 2, 3].map(() => stranger.create('group', [me])));
    await me.ask(`DELETE /me/requests/${declined}`);
    await me.ask(`PUT /me/requests/${accepted}`);
    for (const room of [left, accepted]) await me.ask(`POST /rooms/${room}/leave`);
    for (const room of [declined, left, accepted])
      await expect(stranger.setRole(room!, me, 'member')).rejects.toThrow('cannot be added again');
    await eventually(() => me.rooms()).toEqual([]);
    expect(await requestsOf(me)).toEqual([]);
  });

  test('a workspace stands for its channels, and makes colleagues only once it is accepted', async () => {
    const [me, sender] = [await newUser(), await newUser()];
    const { workspace } = await team(sender, me);
    const group = await sender.create('group', [me]);
    expect(await pending(me)).toEqual([group, workspace]);
    await me.ask(`PUT /me/requests/${workspace}`);
    await sender.direct(me);
    await sender.create('group', [me]);
    await sender.create('channel', [me], { workspace });
    expect(await pending(me)).toEqual([group]);
  });

  test('declining a workspace also leaves its channels', async () => {
    const me = await newUser();
    await me.ask(`DELETE /me/requests/${(await team(stranger, me)).workspace}`);
    await eventually(() => me.rooms()).toEqual([]);
    expect(await requestsOf(me)).toEqual([]);
  });

  test('one sender has at most 20 unanswered requests to a user', { tags: 'extended' }, async () => {
    const me = await newUser();
    for (let count = 0; count < 20; count++) await stranger.create('group', [me]);
    await expect(stranger.create('group', [me])).rejects.toThrow('too many unanswered requests');
    await admin.create('group', [me]);
  });

  test("the channels of one workspace leave room for other people's requests", { tags: 'extended' }, async () => {
    const [me, sender] = [await newUser(), await newUser()];
    const workspace = await sender.create('workspace', [me]);
    for (let count = 0; count < 100; count++) await sender.create('channel', [me], { workspace });
    await expect(sender.create('channel', [me], { workspace })).rejects.toThrow('too many unanswered requests');
    expect(await stranger.direct(me)).toBe((await pending(me))[0]);
  });

  test('rooms with a bot, from an API key or from an invitation link are never requests', async () => {
    const [me, sender, key] = [await newUser(), await newUser(), await admin.apiKey('rooms')];
    const { id } = await admin.ask<{ id: string }>('POST /bots', { name: 'helper' });
    const bot = new Actor(node.url, { id, ...(await admin.ask<{ access: string }>(`POST /bots/${id}/tokens`, {})) });
    await bot.direct(me);
    await sender.direct(bot);
    await key.ask('POST /server/rooms', { external_id: 'group', owner: sender.id, members: [me.id] });
    await key.ask(`POST /server/rooms/${await sender.create('group')}/members`, { add: [{ user: me.id }] });
    expect([await requestsOf(me), await requestsOf(bot)]).toEqual([[], []]);

    const { workspace, channel } = await team(admin);
    const { code } = await admin.ask<{ code: string }>(`POST /workspaces/${workspace}/invites`, { channels: [channel] });
    await me.ask('POST /invites/accept', { code });
    await eventually(() => me.rooms()).toHaveLength(5);
    expect(await requestsOf(me)).toEqual([]);
  });

  test('imported rooms are never requests', async () => {
    const [lin, olga, archive] = [await newUser(), await newUser(), join(node.directory, 'slack.zip')];
    writeFileSync(archive, zip(SLACK));
    await runCommand(node, ['import', archive, '--owner', admin.name, '--map', `lin=${lin.name}`, '--map', `olga=${olga.name}`]);
    await eventually(() => olga.read('/rooms')).toContain('"direct"');
    expect([await requestsOf(lin), await requestsOf(olga)]).toEqual([[], []]);
  });
});
