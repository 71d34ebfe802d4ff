// Automatic moderation rules against a real node.
// @module-tag quick

import { uuidv7, type ModerationRule } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { caller, outcome, overSocket, workspaceWithChannel, type Caller } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode;
let api: Api;
let admin: Person & Caller, owner: typeof admin, ben: typeof admin, cat: typeof admin;
let workspace: string, room: string;

const user = (name: string) => api.person(name).then((person) => ({ ...person, ...caller(node.url, person.access) }));
const apiKey = (scopes: string[]) =>
  api.ask<{ key: { id: string }; secret: string }>('POST', '/v1/admin/api-keys', admin, { name: 'backend', scopes });

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, owner, ben, cat] = [await user('Admin'), await user('Olga'), await user('Ben'), await user('Cat')];
});
beforeEach(async () => {
  ({ workspace, room } = await workspaceWithChannel(api, owner, [ben, cat]));
});
afterAll(() => node.stop());

const BLOCKED = 'forbidden: blocked by a moderation rule: House rule';
const rule = (fields: Partial<ModerationRule> = {}): ModerationRule => ({
  name: 'House rule',
  kind: 'words',
  action: 'block',
  values: ['casino'],
  ...fields,
});
const save = async (fields?: Partial<ModerationRule>) => (await owner.mod.saveRules(workspace, [rule(fields)]))[0]!;
const edit = (seq: number, text: string) => outcome(ben.ask(`/v1/rooms/${room}/messages/${seq}`, { method: 'PATCH', body: { text } }));

test('nothing is blocked until the recommended rules are saved', async () => {
  for (let count = 0; count < 6; count++) expect(await ben.post(room, 'go kill yourself')).toBe('ok');
  const defaults = await owner.mod.defaultRules();
  await owner.mod.saveRules(workspace, defaults);
  await owner.mod.saveRules(workspace, defaults);
  expect(await owner.mod.rules(workspace)).toEqual(defaults);
  expect(await ben.post(room, 'go kill yourself')).toMatch(/^forbidden: blocked/);
  expect(await ben.post(room, 'kill the process yourself')).toBe('ok');
});

test('a rule covers REST, sockets, edits, thread replies, the server API and bots', async () => {
  const { seq } = await api.post(ben, room, 'hello');
  await save();
  const server = caller(node.url, (await apiKey(['messages'])).secret);
  const bot = await api.ask<{ id: string }>('POST', '/v1/bots', admin, { name: 'newsbot' });
  for (const each of [workspace, room]) await api.ask('PUT', `/v1/rooms/${each}/members/${bot.id}`, owner, {});
  const hook = await api.ask<{ path: string }>('POST', '/v1/incoming-webhooks', admin, { bot: bot.id, room });
  const text = 'casino';
  const frames = await overSocket(node.url, ben, room, [
    ['post', { text }],
    ['edit', { target: seq, text }],
    ['post', { text, thread: { root: seq } }],
  ]);
  expect([
    ...frames.map(({ code, message }) => `${code}: ${message}`),
    await ben.post(room, text),
    await edit(seq, text),
    await outcome(server.ask('/v1/server/messages', { method: 'POST', body: { room, user: ben.id, text } })),
    await outcome(caller(node.url, null).ask(hook.path, { method: 'POST', body: { text } })),
  ]).toEqual(Array(7).fill(BLOCKED));
  expect(await api.texts(ben, room)).toEqual(['hello']);
  expect(await admin.post(room, text)).toMatch(/^not_found/);
});

test.each<[Partial<ModerationRule>, string[], string[]]>([
  [
    { values: [' casino\r', '', 'free money', 'crypto*', '赌场', 'Ärger', 'c++'] },
    ['CASINO!', '_casino_', 'ca\u200bsino', 'ｃａｓｉｎｏ', 'free \n money', 'cryptocoin', '去赌场玩', 'a\u0308rger', 'c++17'],
    ['casinos', 'mycrypto', 'ärgerlich', 'free of money'],
  ],
  [
    { kind: 'patterns', values: ['Buy\\s+\\d+ likes', '\\b\\d{4}-\\d{4}\\b', '(x|)yz{2}'] },
    ['BUY 100 likes', 'é 1234-5678', 'yzz', `${'long '.repeat(3000)}1234-5678`],
    ['buy likes', '12345-6789', 'long '.repeat(3000)],
  ],
  [{ values: ['casino', 'free money'] }, ['free **money**', '`ca`sino', '_free_ ||money||'], ['free * money', '**casinos**']],
  [
    { kind: 'patterns', values: ['\\d{4}-\\d{4}'] },
    ['<@1234-5678>'],
    ['hi <@0190a1b2-1234-7567-89ab-0123456789ab>', 'see <#0190a1b2-1234-7567-89ab-0123456789ab|ops>'],
  ],
  [
    { kind: 'blocked_links', values: ['https://Spam.example/', '*.bücher.example'] },
    [
      'see spam.example.',
      'HTTPS://a.SPAM.example:8/x',
      '[a](https://spam&#46;example)',
      'https://%73pam.example',
      'http://good.example@spam.example',
      'https://xn--bcher-kva.example',
    ],
    ['https://nospam.example', 'https://good.example/spam.example'],
  ],
  [
    { kind: 'allowed_links', values: ['good.example'] },
    ['https://good.example.other.example', 'www.other.example', '<https://other.example>'],
    ['open main.rs', '**https://docs.good.example**, ok', '[a](https://good.example/a)', 'ben@other.example'],
  ],
  [
    { kind: 'profanity', values: ['bitch'] },
    ['fuck this', 'f u c k', '**FUCKING** hell', 'what a wh0re!'],
    [
      'a classic from Scunthorpe',
      'it is kind of like a queue',
      '(map (fn [x] (inc x)) xs)',
      'the bitch had six puppies',
      'https://example.org/fuck',
    ],
  ],
])('matching: %j', async (fields, blocked, allowed) => {
  await save(fields);
  for (const text of blocked) expect.soft(await ben.post(room, text), text.slice(-60)).toBe(BLOCKED);
  for (const text of allowed) expect.soft(await ben.post(room, text), text.slice(-60)).toBe('ok');
});

test('floods count per sender, across channels and through edits', async () => {
  const other = await api.room(owner, 'channel', { name: 'other', workspace }, [ben]);
  await save({ kind: 'duplicate_flood', limit: 2, window_seconds: 3600 });
  await save({ kind: 'mention_flood', limit: 2, window_seconds: 3600 });
  expect([
    await ben.post(room, 'hi all'),
    await ben.post(other, 'Hi  ALL'),
    await ben.post(room, 'hi all'),
    await cat.post(room, 'hi all'),
  ]).toEqual(['ok', 'ok', BLOCKED, 'ok']);
  const both = `<@${cat.id}> <@${owner.id}>`;
  const { seq } = await api.post(ben, room, both);
  expect([
    await edit(seq, `${both} typo`),
    await edit(seq, 'hi all'),
    await ben.post(room, `<@${cat.id}>`),
    await ben.post(room, 'plain'),
  ]).toEqual(['ok', BLOCKED, BLOCKED, 'ok']);
});

test('posts keep their order while the rules load and while a long text is scanned', async () => {
  await save({ kind: 'profanity' });
  const texts = ['first', 'lorem '.repeat(1000), 'third', 'fourth'];
  await overSocket(
    node.url,
    ben,
    room,
    texts.map((text) => ['post', { text }]),
  );
  expect(await api.texts(ben, room)).toEqual(texts);
});

test('a flag lets the post or edit through and reports it', async () => {
  const { id } = await save({ action: 'flag' });
  const [posted, edited] = [await api.post(ben, room, 'casino'), await api.post(ben, room, 'harmless')];
  expect(await edit(edited.seq, 'casino too')).toBe('ok');
  await eventually(() => owner.mod.reports(workspace)).toMatchObject({
    reports: [posted, edited].map(({ seq }) => ({ seq, author: ben.id, rules: [id] })),
  });
});

test('the most severe action wins, and its timeout holds from the next request', async () => {
  await save();
  const { id } = await save({ action: 'timeout', timeout_seconds: 600, reason: 'No gambling' });
  const answers = await overSocket(node.url, ben, room, [
    ['post', { text: 'casino' }],
    ['post', { text: 'sorry' }],
  ]);
  expect(answers.map(({ message }) => message)).toEqual(Array(2).fill('you are timed out: No gambling'));
  await eventually(() => owner.mod.auditLog(workspace, { action: 'sanction' })).toMatchObject({
    entries: [{ actor: 'system', targets: { user: ben.id, rule: id } }],
  });
  await owner.mod.liftSanction(workspace, ben.id);
  expect(await ben.post(room, 'sorry')).toBe('ok');
  expect(await owner.post(room, 'casino')).toContain('timed out');
  await owner.mod.liftSanction(workspace, owner.id);
});

test('scopes, exemptions, disabling and deleting', async () => {
  const direct = await api.room(ben, 'direct', {}, [cat]);
  const { id } = await save({ exempt_users: [cat.id] });
  expect([await ben.post(room, 'casino'), await cat.post(room, 'casino'), await ben.post(direct, 'casino')]).toEqual([BLOCKED, 'ok', 'ok']);
  for (const change of [{ exempt_rooms: [room] }, { enabled: false }]) {
    await save({ id, ...change });
    expect(await ben.post(room, 'casino')).toBe('ok');
  }
  const [global] = await admin.mod.saveRules('server', [rule()]);
  expect([await ben.post(room, 'casino'), await ben.post(direct, 'casino')]).toEqual([BLOCKED, BLOCKED]);
  await admin.mod.deleteRule('server', global!.id!);
  expect(await ben.post(direct, 'casino')).toBe('ok');
});

test('an invalid rule is named, and nothing is saved', async () => {
  const cases: [Partial<ModerationRule>, string][] = [
    [{ values: [' '] }, 'must not be empty'],
    [{ values: ['*'] }, 'every message'],
    [{ kind: 'patterns', values: ['(a'] }, 'unclosed group'],
    [{ kind: 'patterns', values: ['a|'] }, 'empty text'],
    [{ kind: 'blocked_links', values: ['a.example/page'] }, 'not a domain'],
    [{ kind: 'mention_flood' }, '`limit`'],
    [{ action: 'timeout' }, '`timeout_seconds`'],
  ];
  for (const [fields, problem] of cases)
    expect(await outcome(owner.mod.saveRules(workspace, [rule(), rule({ name: 'Second', ...fields })]))).toMatch(
      new RegExp(`^bad_request: rule "Second".*${problem}`),
    );
  expect(await owner.mod.rules(workspace)).toEqual([]);
});

test('a dry run changes nothing and reads no private channel', async () => {
  for (const text of ['casino', 'tea', 'tea']) await api.post(ben, room, text);
  const rules = [
    rule({ action: 'timeout', timeout_seconds: 60 }),
    rule({ kind: 'duplicate_flood', action: 'flag', limit: 1, window_seconds: 3600 }),
  ];
  expect((await owner.mod.dryRun(workspace, { room, rules }).next()).value).toMatchObject({
    scanned: 3,
    blocked: 1,
    flagged: 1,
    matches: [{ text: 'casino' }, { seq: 4 }],
  });
  expect([await ben.post(room, 'casino'), (await owner.mod.reports(workspace)).open]).toEqual(['ok', 0]);
  const secret = await api.room(ben, 'channel', { name: 'secret', workspace }, []);
  expect(await outcome(owner.mod.dryRun(workspace, { room: secret, rules }).next())).toMatch(/^not_found/);
  expect(await outcome(admin.mod.dryRun('server', { room, rules }).next())).toMatch(/^not_found/);
});

test('a retry of a committed post is acknowledged under every restriction, also after a crash', async () => {
  await save({ kind: 'duplicate_flood', limit: 1, window_seconds: 3600 });
  await owner.mod.setPostingLimits(room, { slow_mode_seconds: 3600 });
  const post: [string, object] = ['post', { cmid: uuidv7(), text: 'casino' }];
  const retry = async () => {
    expect(await overSocket(node.url, ben, room, [post, post, ['post', { text: 'casino' }]])).toMatchObject([
      { seq: 2 },
      { seq: 2 },
      { code: 'forbidden' },
    ]);
    expect([await cat.post(room, 'casino', 'key'), await cat.post(room, 'casino', 'key')]).toEqual(['ok', 'ok']);
  };
  await retry();
  await save();
  await owner.mod.sanction(workspace, ben.id, { kind: 'timeout', seconds: 3600 });
  await retry();
  await node.kill();
  await node.run();
  await retry();
  expect(await owner.post(room, 'casino')).toBe(BLOCKED);
  expect(await api.texts(ben, room)).toEqual(['casino', 'casino']);
});
