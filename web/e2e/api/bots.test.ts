// Bot accounts, incoming webhooks and slash commands.
// @module-tag quick

import { ApiKeysApi, BotsApi, CommandsApi, ModerationApi, ServerClient, type Bot } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend, type AppUser } from '../src/backend';
import { Receiver } from '../src/receiver';

let backend: Backend;
let endpoint: Receiver;
let bots: BotsApi;
let commands: CommandsApi;
let bot: Bot;
let ann: AppUser;
let room: string;
let url: string;

async function send(body: string | URLSearchParams, headers = {}) {
  const response = await fetch(url, { method: 'POST', body, headers });
  return `${response.status} ${await response.text()}`;
}

beforeAll(async () => {
  [backend, endpoint] = [await Backend.start(), await Receiver.start()];
  bots = backend.server.bots;
  [bot, ann] = [await bots.create({ name: 'deploy-bot', display: 'Deploys' }), await backend.user()];
  commands = new CommandsApi(ann.client.auth.ask);
  const workspace = await backend.server.ensureRoom({
    external_id: 'acme',
    kind: 'workspace',
    settings: { name: 'Acme' },
    members: [ann.id],
  });
  room = (
    await backend.server.ensureRoom({
      external_id: 'ops',
      kind: 'channel',
      settings: { name: 'ops', workspace: workspace.id },
      members: [ann.id],
    })
  ).id;
  url = backend.node.url + (await bots.createIncomingWebhook(bot.id, room)).path;
  endpoint.secret = (
    await bots.setCommand('Deploy', { url: endpoint.url, description: 'Deploy an app', usage: '[app]', bot: bot.id })
  ).secret;
});
afterAll(() => backend.stop().finally(() => endpoint.stop()));

test.each([
  [{ text: 'Hello', username: 'ignored', channel: '#other', icon_emoji: null }, 'Hello'],
  [
    { text: '*Build* <https://ci.test/a?b=1&amp;c=(2)|run [7]> ~failed~' },
    '**Build** [run [7]](https://ci.test/a?b=1&c=%282%29) ~~failed~~',
  ],
  [{ text: '<!channel> 1 &lt; 2 &amp;lt;' }, '@channel 1 < 2 &lt;'],
  [{ text: '`*code*` **bold** 2*3*4 a * b * c ~/x ~/y' }, '`*code*` **bold** 2*3*4 a * b * c ~/x ~/y'],
  [{ text: 'Log:```*a*\nb```end' }, 'Log:```*a*\nb```end'],
  [
    { text: '`Vec<std::string>` ```<!DOCTYPE html>``` sort <in | uniq >out' },
    '`Vec<std::string>` ```<!DOCTYPE html>``` sort <in | uniq >out',
  ],
  [{ text: '<#C1|ops> <!subteam^S1|@oncall> <!date^1^{date}|1 January>' }, '#ops @oncall 1 January'],
  [{ text: '&lt;@channel&gt;' }, '<\u200b@channel>'],
  [{ text: '*as is*', mrkdwn: false }, '*as is*'],
  [{ attachments: [{ title: 'Disk full', text: 'db-1' }, { fallback: 'db-2' }] }, 'Disk full\n\ndb-1\n\ndb-2'],
  [{ blocks: [{ type: 'divider' }, { type: 'section', text: { type: 'mrkdwn', text: '*Done*' } }] }, '**Done**'],
])('an incoming webhook posts %j', async (payload, text) => {
  expect(await send(JSON.stringify(payload))).toBe('200 ok');
  expect((await backend.server.history(room)).events.at(-1)).toMatchObject({ user: bot.id, body: { message: { text } } });
});

test('it accepts forms and idempotency keys, and refuses bad payloads', async () => {
  const before = await backend.texts(room);
  const form = () => send(new URLSearchParams({ payload: '{"text":"a & ü"}' }), { 'idempotency-key': 'k' });
  expect([await form(), await form()]).toEqual(['200 ok', '200 ok']);
  for (const body of ['', '[]', '{"text":1}', '{"text":" "}']) expect(await send(body)).toMatch(/^400 .*non-empty `text`/);
  expect(await send('{')).toMatch(/^400 .*not valid JSON: EOF/);
  expect(await send("{'text': 'a'}")).toMatch(/^400 .*key must be a string/);
  expect(await send('payload=%7B%22text%22%3A%22caf%E9%22%7D')).toMatch(/^400 .*not UTF-8/);
  expect(await send(JSON.stringify({ text: 'x'.repeat(1 << 20) }))).toMatch(/^413/);
  expect(await backend.texts(room)).toEqual([...before, 'a & ü']);
});

test('managing bots gives no access to other rooms or users', async () => {
  const [closed, { ask }] = [await backend.room(ann), backend.client(backend.admin.access).auth];
  const { secret } = await new ApiKeysApi(ask).create({ name: 'bots', scopes: ['bots'] });
  await expect(new ServerClient({ base: backend.node.url, apiKey: secret }).bots.createIncomingWebhook(bot.id, closed)).rejects.toThrow(
    '`rooms` scope',
  );
  await expect(new BotsApi(ask).createIncomingWebhook(bot.id, closed)).rejects.toMatchObject({ code: 'not_found' });
  await expect(bots.issueToken(ann.id)).rejects.toThrow('no bot');
  await expect(bots.createIncomingWebhook(ann.id, closed)).rejects.toThrow('no bot');
  await expect(bots.setCommand('x', { url: endpoint.url, description: 'x', bot: ann.id })).rejects.toThrow('no bot');
});

test('a command answers privately or in the room', async () => {
  expect(await commands.list()).toContainEqual({ name: 'deploy', description: 'Deploy an app', usage: '[app]' });
  const run = (where = room, key?: string) => commands.run(where, { command: 'deploy', text: 'shop' }, key);
  expect(await run()).toEqual({});
  expect(endpoint.attempts[0]).toMatchObject({
    type: 'command.invoked',
    data: {
      command: 'deploy',
      text: 'shop',
      user: ann.id,
      user_external_id: (await backend.server.user(ann.id)).external_id,
      room,
      room_external_id: 'ops',
    },
  });
  endpoint.respond = () => ({ body: 'Queued' });
  expect(await run()).toEqual({ text: 'Queued' });
  endpoint.respond = () => ({ body: { response_type: 'in_channel', text: 'Deployed' } });
  const { seq } = await run(room, 'key');
  expect(await run(room, 'key')).toEqual({ seq });
  expect(await run(await backend.room(ann))).toEqual({ text: 'Deployed' });
  await commands.run(room, { command: 'shrug', thread: { root: seq! } });
  expect((await backend.server.history(room, seq! - 1)).events).toMatchObject([
    { user: bot.id, body: { message: { text: 'Deployed' } } },
    { user: ann.id, body: { message: { thread: { root: seq } } } },
  ]);
  endpoint.respond = () => ({ status: 500 });
  await expect(run()).rejects.toThrow('/deploy failed: HTTP 500');
  await expect(commands.run(room, { command: 'unknown' })).rejects.toThrow('no such command');
});

test.for(['me', 'invite'])('a configured /%s replaces the built-in one', async (command) => {
  endpoint.secret = (await bots.setCommand(command, { url: endpoint.url, description: 'Our own' })).secret;
  endpoint.respond = () => ({ body: 'From the bot' });
  expect(await commands.run(await backend.room(ann), { command })).toEqual({ text: 'From the bot' });
  await bots.deleteCommand(command);
});

test('outsiders and muted users cannot run commands', async () => {
  const calls = endpoint.attempts.length;
  await expect(commands.run(await backend.room(), { command: 'deploy' })).rejects.toMatchObject({ code: 'not_found' });
  await new ModerationApi(backend.client(backend.admin.access).auth.ask).sanction('server', ann.id, { kind: 'timeout', seconds: 600 });
  await expect(commands.run(room, { command: 'deploy' })).rejects.toMatchObject({ code: 'forbidden' });
  expect(endpoint.attempts).toHaveLength(calls);
});

test("issuing a bot's tokens is audited", async () => {
  const { ask } = backend.client(backend.admin.access).auth;
  await new BotsApi(ask).issueToken(bot.id);
  const log = await ask('/v1/moderation/server/audit', { query: { action: 'issueBotToken', involving: bot.id } });
  expect(log).toMatchObject({ entries: [{ action: 'issueBotToken' }] });
});

test('deleting a bot ends its tokens, webhooks and commands', async () => {
  const client = backend.client((await bots.issueToken(bot.id)).access);
  expect(await new BotsApi(client.auth.ask).list()).toEqual([bot.id]);
  await bots.delete(bot.id);
  await expect(client.rest.me()).rejects.toMatchObject({ code: 'login_revoked' });
  expect(await send('{"text":"late"}')).toMatch(/^404/);
  expect([await bots.list(), await bots.incomingWebhooks(), await bots.commands()]).toEqual([[], [], []]);
});
