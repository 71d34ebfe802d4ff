// Scheduled messages: editing, refusals, attachments, and exactly one post across a node kill.
// @module-tag quick

import { uuidv7, type Attachment } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { range } from '../src/backend';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { LOOPBACK, until } from '../src/notified';
import { Receiver } from '../src/receiver';
import { Actor, team } from './support/actor';
import { scanWords } from './support/fates';
import { laterOf, tomorrow } from './support/later';

let node: HubbubNode, hook: Receiver, admin: Actor;

async function installHook(by: Actor, receiver: Receiver): Promise<void> {
  const settings = { url: receiver.url, timeout_ms: 5000, on_failure: 'block' };
  receiver.secret = (await by.ask<{ secret: string }>('PUT /webhooks/before-send', settings)).secret;
}

beforeAll(async () => {
  [node, hook] = [await HubbubNode.start([], { ...LOOPBACK, HUBBUB_FILES_UPLOAD_EXPIRY_S: '8' }), await Receiver.start()];
  admin = await Actor.signUp(node.url, 'Admin');
  await installHook(admin, hook);
  hook.respond = ({ data }) => answers.get(data.message.text) ?? {};
});
afterAll(async () => {
  hook?.stop();
  await node?.stop();
});

const answers = new Map([
  ['rewrite', { body: { action: 'rewrite', text: 'rewritten' } }],
  ['reject', { body: { action: 'reject', reason: 'Not today' } }],
  ['pose', { body: { action: 'reject', reason: 'you are banned' } }],
  ['stall', { status: 503 }],
  ['hold', { status: 503 }],
]);

async function setUp() {
  const ann = await Actor.signUp(node.url, 'Ann');
  const [{ workspace, channel: room }, later] = [await team(admin, ann), laterOf(ann)];
  const listIs = (expected: object[]) => until(async () => expect(await later.scheduled()).toMatchObject(expected));
  return { ann, workspace, room, later, listIs };
}

test.concurrent('only the latest text of a due message is posted, and it cannot be changed afterwards', async () => {
  const { room, later, listIs } = await setUp();
  const schedule = (text: string) => later.schedule({ room, text, at: tomorrow() });
  const [edited, cancelled, hurried] = [await schedule('draft'), await schedule('cancelled'), await schedule('hurried')];
  expect(await laterOf(admin).scheduled()).toEqual([]);
  await expect(laterOf(admin).cancel(edited.id)).rejects.toMatchObject({ code: 'not_found' });
  await later.cancel(cancelled.id);
  await later.schedule({ ...edited, text: 'final', at: Date.now() + 500 }, edited.id);
  await listIs([{ text: 'hurried', state: 'waiting' }]);
  await later.sendNow(hurried.id);
  await listIs([]);
  expect(await admin.texts(room)).toEqual(['final', 'hurried']);
  await expect(later.schedule(edited, edited.id)).rejects.toMatchObject({ code: 'id_conflict' });
  await expect(later.cancel(edited.id)).rejects.toMatchObject({ code: 'not_found' });
});

type Scene = Awaited<ReturnType<typeof setUp>>;

test.concurrent.for<[string, string, (scene: Scene) => Promise<unknown>]>([
  ['a removal', 'not_found', ({ room, ann }) => admin.ask(`DELETE /rooms/${room}/members/${ann.id}`)],
  ['a timeout', 'forbidden', ({ workspace, ann }) => admin.sanction(workspace, ann, 'timeout')],
  ['archiving', 'archived', ({ room, workspace }) => admin.ask(`PATCH /rooms/${room}`, { name: 'old', workspace, archived: true })],
  ['room deletion', 'not_found', ({ room }) => admin.ask(`DELETE /rooms/${room}`)],
])('after %s the message fails and keeps its text', async ([, code, change]) => {
  const scene = await setUp();
  const { id } = await scene.later.schedule({ room: scene.room, text: 'kept', at: tomorrow() });
  await change(scene);
  await scene.later.sendNow(id);
  await scene.listIs([{ text: 'kept', state: 'failed', failure: { code } }]);
  await scene.later.cancel(id);
});

test.concurrent('the before-send hook applies, and its outage leaves a message cancellable', async () => {
  const { room, later, listIs } = await setUp();
  const schedule = (text: string, id?: string) => later.schedule({ room, text, at: Date.now() }, id);
  const [rejected, stalled] = [await schedule('reject'), await schedule('stall')];
  await until(() => expect(hook.attempts.map(({ data }) => data.message.text)).toContain('stall'));
  await later.cancel(stalled.id);
  await listIs([{ failure: { code: 'forbidden', detail: 'Not today' } }]);
  await schedule('rewrite', rejected.id);
  await listIs([]);
  expect(await admin.texts(room)).toEqual(['rewritten']);
});

test.concurrent("the before-send hook's text is never taken for a restriction", async () => {
  const { room, later } = await setUp();
  await later.schedule({ room, text: 'pose', at: Date.now() });
  const failures = async () => (await later.scheduled()).map(({ failure }) => failure);
  await until(async () => expect(await failures()).toEqual([{ code: 'forbidden', detail: 'rejected: you are banned' }]));
});

test.concurrent('a disabled author posts nothing', async () => {
  const { ann, room, later } = await setUp();
  await later.schedule({ room, text: 'hold', at: Date.now() });
  await admin.ask(`PATCH /admin/users/${ann.id}`, { disabled: true });
  // A disabled user cannot list the message, so the store is searched for its refusal.
  await until(async () => expect((await scanWords(node, ['disabled'])).disabled!.tables).toMatchObject({ ScheduledMessages: 1 }));
  expect(await admin.texts(room)).toEqual([]);
});

test.concurrent("a thread reply's file outlasts the upload expiry, unless the message is cancelled", { tags: 'extended' }, async () => {
  const { ann, room, later, listIs } = await setUp();
  const thread = { root: await admin.post(room) };
  const schedule = async (name: string) => {
    const request = { method: 'POST', headers: { authorization: `Bearer ${ann.access}` }, body: name };
    const { attachment } = (await (await fetch(`${node.url}/v1/rooms/${room}/files?name=${name}`, request)).json()) as {
      attachment: Attachment;
    };
    return later.schedule({ room, thread, text: '', attachments: [attachment], at: tomorrow() });
  };
  const [kept, cancelled] = [await schedule('kept.txt'), await schedule('cancelled.txt')];
  await later.cancel(cancelled.id);
  await until(async () => expect(await ann.status(`GET /files/${cancelled.attachments![0]!.id}`)).toBe(404));
  await later.sendNow(kept.id);
  await listIs([]);
  await until(async () => expect(await admin.read(`/rooms/${room}/threads/${thread.root}`)).toContain('kept.txt'));
  await until(async () => expect(await admin.status(`GET /files/${kept.attachments![0]!.id}`)).toBe(200));
  await expect(later.schedule(cancelled)).rejects.toMatchObject({ code: 'not_found' });
});

test.concurrent('bad input is refused when it is scheduled', async () => {
  const { ann, room, later } = await setUp();
  const refuses = (fields: object, code: string, id = uuidv7()) =>
    expect(later.schedule({ room, text: 'text', at: tomorrow(), ...fields }, id)).rejects.toMatchObject({ code });
  for (const at of [Math.floor(tomorrow() / 1000), tomorrow() * 2]) await refuses({ at }, 'bad_request');
  await refuses({ text: ' ' }, 'bad_request');
  await refuses({ text: 'x'.repeat(16_385) }, 'too_long');
  await refuses({ thread: { root: 999 } }, 'not_found');
  await refuses({ room: await admin.create('group') }, 'not_found');
  const large = { room, text: 'x'.repeat(16_384), at: tomorrow() };
  const { id } = await later.schedule(large);
  const other = await ann.create('group');
  await refuses({ room: other }, 'bad_request', id);
  await ann.ask(`PUT /rooms/${other}/encryption`);
  await refuses({ room: other }, 'forbidden');
  for (let count = 1; count < 15; count++) await later.schedule(large);
  await refuses(large, 'quota_exceeded');
});

test('every message is posted once and in order although a node is killed while sending', { tags: 'cluster' }, async () => {
  const [cluster, gate] = [await Group.start(3, LOOPBACK), await Receiver.start()];
  onTestFinished(() => cluster.stop().finally(() => gate.stop()));
  await until(() => expect(cluster.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)).toHaveLength(3));
  const { secret } = JSON.parse(cluster.command(1, ['--json', 'apikey', 'create'])) as { secret: string };
  await installHook(new Actor(cluster.urls[1]!, { access: secret }), gate);
  const users = await Actor.several(cluster.urls[1]!, ...range(1, 12).map(() => 'Ann'));
  const rooms = await Promise.all(users.map((user) => user.create('group')));
  const texts = range(1, 5).map(String);

  // The hook holds the second messages until all are scheduled. The first of the fourth ones kills a node, and the fifth wait for that.
  let killed: Promise<void> | undefined;
  const at = Date.now() + 2_000;
  const scheduled = Promise.all(
    users.map(async (user, index) => {
      for (const text of texts) await laterOf(user).schedule({ room: rooms[index]!, text, at });
    }),
  );
  gate.respond = async ({
    data: {
      message: { text },
    },
  }) => {
    if (text === '2') await scheduled;
    if (text === '4') killed ??= cluster.kill(0);
    if (text === '5') await killed;
    return {};
  };
  await scheduled;

  const patiently = { timeout: 180_000, interval: 500 };
  await expect.poll(async () => (await Promise.all(users.map((user) => laterOf(user).scheduled()))).flat(), patiently).toEqual([]);
  expect(killed).toBeDefined();
  await expect.poll(() => Promise.all(users.map((user, index) => user.texts(rooms[index]!))), patiently).toEqual(users.map(() => texts));
});
