// The before-send hook, and the order and exactly-once guarantees around it.
// @module-tag quick

import { uuidv7, type Act, type Landed, type SetBeforeSendHook } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Backend, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';
import { Receiver, type Reply } from '../src/receiver';

let backend: Backend;
let hook: Receiver;
let ann: AppUser;
let ben: AppUser;
let room: string;

const REJECT: Reply = { body: { action: 'reject', reason: 'No phone numbers' } };
const rewrite = (text: string): Reply => ({ body: { action: 'rewrite', text } });
const send = (user: AppUser, act: Act, cmid = uuidv7()) => user.client.connection.ordered({ room, cmid, after: 0 }, act);
const rest = (text: string, key = uuidv7()) =>
  ann.client.auth.ask<Landed>(`/v1/rooms/${room}/messages`, { method: 'POST', body: { text }, key });

async function configure(options: Partial<SetBeforeSendHook> = {}) {
  hook.secret = (await backend.server.webhooks.setBeforeSend({ url: hook.url, timeout_ms: 5000, ...options })).secret;
}

beforeAll(async () => {
  [backend, hook] = [await Backend.start(), await Receiver.start()];
  [ann, ben] = [await backend.connectedUser(), await backend.connectedUser()];
});
beforeEach(async () => {
  room = await backend.room(ann, ben);
  await configure();
});
afterAll(() => backend.stop().finally(() => hook.stop()));

test("it reviews an author's edit of custom data, but not the server API's", async () => {
  const { seq } = await backend.server.post({ room, user: ann.id, text: 'offer' });
  const edit = (key = uuidv7()) =>
    ann.client.auth.ask<Landed>(`/v1/rooms/${room}/messages/${seq}`, { method: 'PATCH', body: { custom: { price: 1 } }, key });
  hook.respond = () => ({ body: { action: 'rewrite', custom: { price: 10 } } });
  const first = await edit('first');
  expect(hook.attempts.at(-1)).toMatchObject({ data: { target: seq, message: { text: '', custom: { price: 1 } } } });
  hook.respond = () => REJECT;
  await expect(edit()).rejects.toMatchObject({ code: 'forbidden', message: 'No phone numbers' });
  expect(await edit('first')).toEqual(first);
  await backend.server.editMessage(room, seq, { custom: { price: 20 } });
  expect((await backend.server.history(room, seq)).events.map(({ body }) => body)).toEqual(
    [10, 20].map((price) => ({ edit_custom: { target: seq, custom: { price } } })),
  );
});

test("it reviews a forward's original, which it can refuse but not change", async () => {
  const source = await backend.room(ann, ben);
  const { seq } = await backend.server.post({ room: source, user: ben.id, text: 'call 555' });
  const forward = (key = uuidv7()) =>
    ann.client.auth.ask<Landed>(`/v1/rooms/${room}/forwards`, { method: 'POST', body: { room: source, seq, text: 'look' }, key });
  const answerOriginal = (reply: Reply) => {
    hook.respond = ({ data }) => (data.message.text === 'call 555' ? reply : { body: { action: 'allow' } });
  };
  answerOriginal(REJECT);
  await expect(forward()).rejects.toMatchObject({ code: 'forbidden', reason: 'hook_rejected', message: 'No phone numbers' });
  answerOriginal(rewrite('call ***'));
  await expect(forward()).rejects.toMatchObject({ code: 'forbidden', reason: 'hook_rejected' });
  answerOriginal(rewrite('call 555'));
  const first = await forward('accepted');
  expect(hook.attempts.slice(-2)).toMatchObject(['call 555', 'look'].map((text) => ({ data: { room, user: ann.id, message: { text } } })));
  answerOriginal(REJECT);
  expect(await forward('accepted')).toEqual(first);
});

test('it rewrites and rejects posts and edits, but not those of the server API', async () => {
  hook.respond = ({ data }) => ({ body: { action: 'rewrite', text: data.message.text.toUpperCase(), custom: { checked: true } } });
  await send(ann, { post: { text: 'hello' } });
  await send(ann, { edit: { target: 2, text: 'edited' } });
  const author = { user: ann.id, user_external_id: (await backend.server.user(ann.id)).external_id };
  expect(hook.attempts.at(-1)).toMatchObject({ type: 'message.before_send', data: { room, ...author, target: 2 } });
  hook.respond = () => REJECT;
  for (const request of [
    () => rest('555'),
    () => send(ann, { post: { text: '555' } }),
    () => send(ann, { edit: { target: 2, text: '555' } }),
  ]) {
    await expect(request()).rejects.toMatchObject({ code: 'forbidden', message: 'No phone numbers' });
  }
  await backend.server.post({ room, user: ann.id, text: 'trusted' });
  expect((await backend.server.history(room, 1)).events.map(({ body }) => body)).toEqual([
    { message: { text: 'HELLO', custom: { checked: true }, rewritten: true } },
    { edit: { target: 2, text: 'EDITED' } },
    { message: { text: 'trusted' } },
  ]);
});

test('its text is never taken for a restriction', async () => {
  hook.respond = () => ({ body: { action: 'reject', reason: 'you are banned: by the shop' } });
  for (const request of [() => rest('now'), () => send(ann, { post: { text: 'now' } })]) {
    const error = await request().catch((refused: unknown) => refused);
    expect(error).toMatchObject({ code: 'forbidden', message: 'you are banned: by the shop', reason: 'hook_rejected' });
  }
});

test('while it fails, a request that the room would refuse for now gets a temporary error', async () => {
  const stranger = await backend.connectedUser();
  hook.respond = () => ({ status: 500 });
  await expect(rest('x'.repeat(20_000))).rejects.toMatchObject({ code: 'unavailable' });
  const afterJoin = stranger.client.connection.ordered({ room, cmid: uuidv7(), after: 0, prev: uuidv7() }, { post: { text: 'hello' } });
  await expect(afterJoin).rejects.toMatchObject({ code: 'unavailable' });
  hook.respond = () => REJECT;
  await expect(send(stranger, { post: { text: 'hello' } })).rejects.toMatchObject({ code: 'not_found' });
});

test("a slow answer holds back the user's later requests to that room, and nothing else", async () => {
  const { promise: held, resolve: release } = Promise.withResolvers<Reply>();
  hook.respond = ({ data }) => (data.message.text === 'slow' ? held : {});
  const other = await backend.room(ann);
  const queued = Promise.all([send(ann, { post: { text: 'slow' } }), send(ann, { post: { text: 'fast' } }), send(ann, { leave: {} })]);
  await eventually(() => hook.accepted.at(-1)?.data.message.text).toBe('fast');
  await Promise.all([send(ben, { post: { text: 'ben' } }), ann.client.now(other, { post: { text: 'elsewhere' } })]);
  release({});
  expect((await queued).map(({ seq }) => seq)).toEqual([3, 4, 5]);
  expect(await backend.texts(room)).toEqual(['ben', 'slow', 'fast']);
});

test.each([
  ['allowed', {}],
  ['rewritten', rewrite('first answer')],
])('a retry of a request that was %s gets its seq, whatever the hook says now', async (_, first) => {
  const [post, edit] = [uuidv7(), uuidv7()];
  const posts = async () => [(await send(ann, { post: { text: 'a' } }, post)).seq, (await rest('b', 'post')).seq];
  const edits = async () => [
    (await send(ann, { edit: { target: 2, text: 'c' } }, edit)).seq,
    (await ann.client.auth.ask<Landed>(`/v1/rooms/${room}/messages/3`, { method: 'PATCH', body: { text: 'd' }, key: 'edit' })).seq,
  ];
  for (const reply of [first, REJECT, rewrite('second answer'), {}, { status: 500 }]) {
    hook.respond = () => reply;
    expect([...(await posts()), ...(await edits())]).toEqual([2, 3, 4, 5]);
  }
  await backend.server.webhooks.deleteBeforeSend();
  expect(await posts()).toEqual([2, 3]);
  expect((await backend.server.room(room)).head).toBe(5);
});

test.each<[string, Receiver['respond']]>([
  ['a timeout', () => new Promise(() => undefined)],
  ['an error status', () => ({ status: 500 })],
  ['an unknown action', () => ({ body: { action: 'canary-q7x' } })],
  ['an oversized response', () => rewrite('x'.repeat(200_000))],
])('the failure policy applies to %s', async (name, respond) => {
  const timeout_ms = name === 'a timeout' ? 50 : 5000;
  hook.respond = respond;
  await configure({ timeout_ms });
  await expect(rest('blocked')).rejects.toMatchObject({ code: 'unavailable' });
  await configure({ timeout_ms, on_failure: 'allow' });
  await rest('allowed');
  expect(await backend.texts(room)).toEqual(['allowed']);
});

test("the SDK's outbox keeps its order through a hook failure and a rejection", async () => {
  let failures = 1;
  hook.respond = ({ data: { message } }) =>
    message.text === 'one' && failures-- > 0 ? { status: 500 } : message.text === 'two' ? REJECT : {};
  for (const text of ['one', 'two', 'three']) await ann.client.post(room, text);
  await eventually(() => backend.texts(room)).toEqual(['one', 'three']);
});

test('after a crash the hook applies at once, and a retry still gets its seq', async () => {
  hook.respond = () => rewrite('changed');
  const landed = await rest('original', 'key');
  hook.respond = () => REJECT;
  await backend.node.kill();
  await backend.node.run();
  await expect(rest('new')).rejects.toMatchObject({ code: 'forbidden' });
  expect(await rest('original', 'key')).toEqual(landed);
});
