// Messages that bots stream, and clicks on their buttons.
// @module-tag quick

import { ModerationApi, type ButtonClick, type MessageStream, type StreamStatus } from '@hubbub/sdk';
import { clickButton, onButtonClick, openStream, watchStreams, withButtons } from '@hubbub/sdk/bots';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range, type AppUser } from '../src/backend';
import { connectedBot } from '../src/bot';
import { eventually } from '../src/browser';
import { Receiver } from '../src/receiver';

let backend: Backend;
let ann: AppUser;
let bot: AppUser;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '120', HUBBUB_LIMITS_USER_EVENTS_BURST: '20' });
  [ann, bot] = [await backend.connectedUser(), await connectedBot(backend)];
});
afterAll(() => backend.stop());

function watch(room: string): () => string[] {
  let streams: MessageStream[] = [];
  onTestFinished(watchStreams(ann.client, room, (open) => (streams = open)));
  return () => streams.map(({ text }) => text);
}

test.each(['rpc', 'REST'])('over %s, members and late joiners follow a stream that becomes one message', async (transport) => {
  const room = await backend.room(ann, bot);
  const early = watch(room);
  const stream = await openStream(transport === 'rpc' ? bot.client : bot.client.auth.ask, room);
  stream.append('Grüß ');
  await eventually(early).toEqual(['Grüß ']);
  const late = watch(room);
  await eventually(late).toEqual(['Grüß ']);
  stream.append('👋');
  await eventually(() => [...early(), ...late()]).toEqual(['Grüß 👋', 'Grüß 👋']);
  const { id, seq } = await stream.finish({ custom: { model: 'test' } });
  await eventually(() => [...early(), ...late()]).toEqual([]);
  const custom = { model: 'test', 'hubbub:stream': { id, outcome: 'complete' } };
  expect((await backend.server.history(room, 1)).events).toMatchObject([
    { seq, user: bot.id, body: { message: { text: 'Grüß 👋', custom } } },
  ]);
  await expect(openStream(ann.client, room)).rejects.toMatchObject({ code: 'forbidden' });
  await expect((await backend.user()).client.auth.ask(`/v1/rooms/${room}/streams`)).rejects.toMatchObject({ code: 'not_found' });
});

test('a restarted bot replaces the text of its open stream', async () => {
  const room = await backend.room(ann, bot);
  const shown = watch(room);
  const write = async (text: string) => {
    const stream = await openStream(bot.client, room, { key: 'answer' });
    stream.append(text);
    await stream.flush();
    await eventually(shown).toEqual([text]);
    return stream;
  };
  await write('The first wording');
  await (await write('Another wording')).finish();
  expect(await backend.texts(room)).toEqual(['Another wording']);
});

test('text that no message may have is refused at once, and the stream stays open', async () => {
  const room = await backend.room(bot);
  const call = (request: object) => bot.client.rpc<StreamStatus>(room, 'streams', request);
  const { id } = await call({ open: { text: 'valid' } });
  for (const request of [{ open: { text: 'a\0' } }, { append: { id, text: 'a\0' } }, { finish: { id, text: 'a\0' } }]) {
    await expect(call(request)).rejects.toMatchObject({ code: 'bad_request' });
  }
  await call({ finish: { id } });
  expect(await backend.texts(room)).toEqual(['valid']);
});

test("a bot's streams are limited in each room, and not by its limits for posts and rpc", async () => {
  const rooms = await Promise.all(range(1, 30).map(() => backend.room(bot)));
  const call = (room: string, request: object) => bot.client.rpc<StreamStatus>(room, 'streams', request);
  await Promise.all(
    rooms.map(async (room) => {
      const { id } = await call(room, { open: {} });
      for (const _ of range(1, 20)) await call(room, { append: { id, text: 'x' } });
      expect(await call(room, { finish: { id } })).toMatchObject({ length: 20, seq: 2 });
    }),
  );
});

test('the before-send hook decides about the finished message', async () => {
  const [hook, room] = [await Receiver.start(), await backend.room(ann, bot)];
  hook.secret = (await backend.server.webhooks.setBeforeSend({ url: hook.url, timeout_ms: 5000, on_failure: 'block' })).secret;
  onTestFinished(() => backend.server.webhooks.deleteBeforeSend().finally(() => hook.stop()));
  hook.respond = ({ data }) => ({ body: data.message.text === '555' ? { action: 'reject' } : { action: 'rewrite', text: 'checked' } });
  await expect((await openStream(bot.client, room)).finish({ text: '555' })).rejects.toMatchObject({ code: 'forbidden' });
  await (await openStream(bot.client, room)).finish({ text: 'hello' });
  expect(await backend.texts(room)).toEqual(['checked']);
});

test('a click is checked against the current buttons and the user, and reaches the bot and the webhooks that ask for it', async () => {
  const [receiver, other, clicks] = [await Receiver.start(), await backend.user(), [] as ButtonClick[]];
  const { id: room } = await backend.server.ensureRoom({ external_id: 'ticket-7', members: [ann.id, bot.id, other.id] });
  const { webhook, secret } = await backend.server.webhooks.create({ url: receiver.url, events: ['button.clicked'], rooms: [room] });
  receiver.secret = secret;
  onTestFinished(() => backend.server.webhooks.delete(webhook.id).finally(() => receiver.stop()));
  onTestFinished(onButtonClick(bot.client, (click) => clicks.push(click)));
  const custom = withButtons([
    { id: 'yes', label: 'Yes' },
    { id: 'no', label: 'No', disabled: true },
  ]);
  const { seq } = await backend.server.post({ room, user: bot.id, text: 'Refund?', custom });
  const forged = await backend.server.post({ room, user: ann.id, text: 'Refund?', custom });
  const refusal = (user: AppUser, target: number, button: string) =>
    clickButton(user.client, room, target, button).then(String, (error: { code: string }) => error.code);

  receiver.respond = () => ({ status: receiver.attempts.length === 1 ? 500 : 200 });
  const click = await clickButton(ann.client, room, seq, 'yes', 'key');
  expect(click).toMatchObject({ room, seq, author: bot.id, user: ann.id, button: 'yes' });
  const { external_id: externalId } = await backend.server.user(ann.id);
  await eventually(() => receiver.accepted).toMatchObject([
    { id: `clk_${click.id}`, type: 'button.clicked', data: { ...click, room_external_id: 'ticket-7', user_external_id: externalId } },
  ]);
  await eventually(() => clicks).toEqual([click]);
  expect((await clickButton(ann.client, room, seq, 'yes', 'key')).id).toBe(click.id);

  await new ModerationApi(backend.client(backend.admin.access).auth.ask).sanction('server', other.id, { kind: 'timeout', seconds: 600 });
  const stranger = await backend.user();
  const attempts = [refusal(ann, seq, 'no'), refusal(ann, seq, 'maybe'), refusal(ann, forged.seq, 'yes'), refusal(stranger, seq, 'yes')];
  expect(await Promise.all([...attempts, refusal(other, seq, 'yes')])).toEqual([...attempts.map(() => 'not_found'), 'forbidden']);

  const body = { custom: withButtons([{ id: 'undo', label: 'Undo' }]) };
  await bot.client.auth.ask(`/v1/rooms/${room}/messages/${seq}`, { method: 'PATCH', body });
  expect(await refusal(ann, seq, 'yes')).toBe('not_found');
  await clickButton(ann.client, room, seq, 'undo');
  await backend.server.deleteMessage(room, seq);
  expect(await refusal(ann, seq, 'undo')).toBe('not_found');
});
