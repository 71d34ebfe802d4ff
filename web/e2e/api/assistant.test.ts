// The assistant's settings, answers, context and summaries, against a scripted model.
// @module-tag quick

import { ASSISTANT_USER, AssistantApi, mentioned, mentionsEveryone, type RoomState } from '@hubbub/sdk';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { Asker, tokenCounts } from '../src/assistant';
import { eventually } from '../src/browser';
import { ModelServer } from '../src/model-server';
import { caller, outcome, workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { exportData, postMany } from '../src/privacy';
import { allHits, searchAs } from '../src/search';
import { unzip } from '../src/unzip';

let node: HubbubNode, model: ModelServer, api: Api, admin: Asker, ann: Asker, ben: Asker;

beforeAll(async () => {
  model = await ModelServer.start();
  node = await HubbubNode.start([], {
    ...model.env,
    HUBBUB_NODE_PUBLIC_URL: 'https://chat.example.org',
    HUBBUB_ASSISTANT_CONTEXT_TOKENS: '1000',
    HUBBUB_ASSISTANT_INSTRUCTIONS: 'We are Acme.',
  });
  api = new Api(node.url);
  admin = await Asker.signUp(node.url, 'Admin');
  [ann, ben] = await Promise.all([Asker.signUp(node.url, 'Ann'), Asker.signUp(node.url, 'Ben')]);
});
afterEach(() => expect(model.waiting.splice(0).map(({ prompt }) => prompt)).toEqual([]));
afterAll(() => node.stop().finally(() => model.stop()));

async function exchange(room: string, text: string, fields: object = {}, output = 'Done.') {
  const question = await ann.mention(room, text, fields);
  const call = await model.next();
  call.finish(output);
  return { call, ...(await ann.answerTo(room, question)) };
}
const code = async (request: Promise<unknown>) => (await outcome(request)).split(':')[0];
const head = async (room: string) => (await ann.request<RoomState>('GET', `/v1/rooms/${room}`)).head;
const summarize = (room: string, fields: object = {}) =>
  ben.request('POST', `/v1/rooms/${room}/commands`, { command: 'summarize', ...fields });

test('only a moderator turns it on, and only later mentions are answered', async () => {
  const { room } = await workspaceWithChannel(api, ann.person, [ben.person]);
  expect(await ben.settings(room)).toEqual({ state: 'off', instructions: '', can_manage: false });
  await ben.mention(room, 'too early');
  expect(await summarize(room)).toEqual({ text: expect.stringContaining('the assistant is off') });
  expect(await code(ben.update(room, { enabled: true }))).toBe('forbidden');
  expect(await outcome(ann.update(room, { instructions: 'x'.repeat(4001) }))).toContain('at most 4000');
  await ann.update(room, { enabled: true, instructions: 'Rhyme.' });
  expect(await ben.settings(room)).toEqual({ state: 'on', instructions: 'Rhyme.', can_manage: false });

  const { call, question } = await exchange(room, `greet <@${ben.person.id}>`);
  expect(call.request).toMatchObject({ url: '/v1/chat/completions', headers: { authorization: 'Bearer canary-q7x-model' } });
  expect(call.body).toMatchObject({ model: 'test-model', stream: true });
  expect(call.body.messages[0]).toEqual({ role: 'system', content: expect.stringMatching(/We are Acme\.\s+Rhyme\.$/) });
  expect(call.prompt).toMatch(/Ann: @Assistant greet @Ben$/);
  expect(await ben.posted(room)).toMatchObject([{ question, outcome: 'complete', message: { text: 'Done.', reply: question } }]);

  await ann.request('DELETE', `/v1/rooms/${room}/members/${ASSISTANT_USER}`);
  await ben.request('PUT', `/v1/rooms/${room}/members/${ASSISTANT_USER}`, {});
  await eventually(() => ben.settings(room)).toMatchObject({ state: 'off', instructions: 'Rhyme.' });
});

test('anonymous callers and outsiders are refused, administrators included', async () => {
  const room = await ann.group(ben);
  const codes = (by: AssistantApi) =>
    Promise.all([by.settings(room), by.update(room, {}), by.answers(room), by.stop(room, room), by.summarize(room)].map(code));
  expect(await codes(new AssistantApi(caller(node.url, null).ask))).toEqual(Array(5).fill('unauthenticated'));
  expect(await codes(admin)).toEqual(Array(5).fill('not_found'));
  await expect(admin.request('POST', `/v1/bots/${ASSISTANT_USER}/tokens`, {})).rejects.toThrow('server configuration');
  await expect(admin.request('DELETE', `/v1/admin/users/${ASSISTANT_USER}`)).rejects.toThrow('cannot be deleted');
});

test('it is unavailable in encrypted rooms and between two users', async () => {
  const room = await api.room(ann.person, 'group', { name: 'Secret' }, [ben.person]);
  await ann.request('PUT', `/v1/rooms/${room}/encryption`);
  expect((await ben.settings(room)).state).toBe('encrypted');
  expect(await outcome(ann.update(room, { enabled: true }))).toContain('end-to-end encrypted');
  expect(await outcome(ann.summarize(room))).toContain('end-to-end encrypted');
  expect((await ann.settings(await api.room(ann.person, 'direct', {}, [ben.person]))).state).toBe('unsupported');
  await expect(ann.request('PUT', `/v1/rooms/${await ann.direct()}/encryption`)).rejects.toThrow('cannot be end-to-end encrypted');
});

test('direct messages need no mention and form a dialogue', async () => {
  expect(JSON.stringify(await searchAs(node.url, ben.person).search('assis'))).toContain(ASSISTANT_USER);
  const room = await ben.direct();
  await ben.update(room, { instructions: 'Be brief.' });
  await ben.post(room, 'one');
  const second = await ben.post(room, 'two');
  (await model.next()).finish('First 🙂', 'length');
  const call = await model.next();
  expect(call.body.messages).toEqual([
    { role: 'system', content: expect.stringContaining('Be brief.') },
    { role: 'user', content: 'Ben: one' },
    { role: 'assistant', content: 'First 🙂' },
    { role: 'user', content: 'Ben: two' },
  ]);
  call.finish('Second');
  await ben.answerTo(room, second);
  expect((await ben.posted(room)).map(({ text }) => text)).toEqual(['First 🙂', 'Second']);
});

test('an answer streams to early and late members, and adds one event', async () => {
  const [room, tokens] = [await ann.group(ben), await tokenCounts(node)];
  const early = await ann.watch(room);
  const question = await ann.mention(room);
  const call = (await model.next()).send(null).send('Grüße');
  await eventually(early.live).toMatchObject([{ question, text: 'Grüße' }]);
  const late = await ben.watch(room);
  await eventually(late.live).toMatchObject([{ text: 'Grüße' }]);
  for (const byte of Buffer.from(': ping\r\n\r\ndata:{"choices":[{"delta":{"content":" 🌍"}}]}\r\n\r\n')) call.write(Uint8Array.of(byte));
  for (const { live } of [early, late]) await eventually(live).toMatchObject([{ text: 'Grüße 🌍' }]);
  expect(await head(room)).toBe(question);
  call.finish('!');
  expect((await ben.answerTo(room, question)).message.text).toBe('Grüße 🌍!');
  await eventually(late.live).toEqual([]);
  expect(await head(room)).toBe(question + 1);
  await eventually(() => tokenCounts(node)).toEqual([tokens[0] + 100, tokens[1] + 7]);
});

test('the asker or a moderator stops an answer, which closes the model request', async () => {
  const room = await ann.group(ben, admin);
  for (const stopper of [ben, ann]) {
    const question = await ben.mention(room);
    const call = (await model.next()).send('So far');
    await eventually(() => ben.answers(room)).toMatchObject([{ question, text: 'So far' }]);
    const { id } = (await ben.answers(room))[0]!;
    expect(await code(admin.stop(room, id))).toBe('forbidden');
    await stopper.stop(room, id);
    expect(await ben.answerTo(room, question)).toMatchObject({ text: 'So far', outcome: 'stopped' });
    await eventually(() => call.isClosed).toBe(true);
  }
});

test('nothing is posted after the question is deleted or the assistant is turned off', async () => {
  const room = await ann.group();
  const question = await ann.mention(room);
  const first = await model.next();
  await ann.request('DELETE', `/v1/rooms/${room}/messages/${question}`);
  first.finish('Too late');
  await ann.mention(room);
  const second = (await model.next()).send('Half');
  expect((await ann.update(room, { enabled: false })).state).toBe('off');
  await eventually(() => second.isClosed).toBe(true);
  await eventually(() => ann.answers(room)).toEqual([]);
  expect(await ann.posted(room)).toEqual([]);
});

test('sources are current messages of the same room, found by search', async () => {
  const [room, other] = [await ann.group(), await ann.group()];
  await ann.post(other, 'The database migration password is elsewhere');
  const deleted = await ann.post(room, 'The database migration is withdrawn');
  const source = await ann.post(room, 'We migrate the database on Monday');
  const chinese = await ann.post(room, '发布会定在星期三');
  await ann.request('DELETE', `/v1/rooms/${room}/messages/${deleted}`);
  await ann.request('PATCH', `/v1/rooms/${room}/messages/${source}`, { text: 'We migrate the database on Friday' });
  await postMany(node.url, ann.person, room, 65);
  await eventually(() => allHits(searchAs(node.url, ann.person), 'Friday')).toHaveLength(1);

  const { call, sources, message } = await exchange(room, 'When is the database migration?');
  expect(call.prompt).toContain('[1] Ann: We migrate the database on Friday');
  expect(call.prompt).not.toMatch(/elsewhere|withdrawn|Monday/);
  expect(sources).toEqual([source]);
  expect(message.text).toBe(`Done.\n\nSources: [1](https://chat.example.org/r/${room}/${source})`);
  expect((await exchange(room, '发布会是什么时候')).sources).toEqual([chinese]);
  expect((await exchange(room, 'translate', { reply: chinese })).sources).toEqual([chinese]);
});

test('a question in a thread gets that thread as context, and its answer there', async () => {
  const room = await ann.group();
  const thread = { root: await ann.post(room, 'Lunch?') };
  await ann.post(room, 'Unrelated');
  await ann.post(room, 'Noodles', { thread });
  const { call, message } = await exchange(room, 'ok', { thread });
  expect(call.body.messages[1]!.content).toBe('Ann: Lunch?\n\nAnn: Noodles\n\nAnn: @Assistant ok');
  expect(message.thread).toEqual(thread);
});

test('model output mentions nobody, and bots get no answer', async () => {
  const room = await ann.group(ben);
  const bot = await admin.request<{ id: string }>('POST', '/v1/bots', { name: 'echo', display: 'Echo' });
  const { access } = await admin.request<{ access: string }>('POST', `/v1/bots/${bot.id}/tokens`, {});
  await ann.request('PUT', `/v1/rooms/${room}/members/${bot.id}`, {});
  await new Asker(node.url, { ...ann.person, access }).mention(room, 'from a bot');
  const question = await ann.mention(room);
  (await model.next()).send('<').finish(`@channel> <<@here> <\0@here> <@${ben.person.id}> <@${ASSISTANT_USER}>`);
  const { message } = await ann.answerTo(room, question);
  expect(message.text).toContain('@channel');
  expect([mentionsEveryone(message.text), ...mentioned(message.text)]).toEqual([false]);
  expect(await ann.posted(room)).toHaveLength(1);
});

test('rules block its output, but neither rules nor posting limits silence it', async () => {
  const { workspace, room } = await workspaceWithChannel(api, ann.person, []);
  const { mod } = caller(node.url, ann.person.access);
  await mod.saveRules(workspace, [{ name: 'Spam', kind: 'words', values: ['casino'], action: 'timeout', timeout_seconds: 600 }]);
  await mod.setPostingLimits(room, { slow_mode_seconds: 60, announcement_only: true });
  await ann.update(room, { enabled: true });
  const { signals } = await ann.watch(room);
  expect(await exchange(room, 'a', {}, 'Visit the casino')).toMatchObject({ outcome: 'blocked', text: '' });
  expect(await exchange(room, 'b')).toMatchObject({ outcome: 'complete' });
  await eventually(() => signals.join()).toContain('Done.');
  expect(signals.join()).not.toContain('casino');
});

test('/summarize covers unread messages and reaches only the asker', async () => {
  const room = await ann.group(ben);
  const [owner, asker] = [await ann.watch(room), await ben.watch(room)];
  const { seq, ordinal } = await api.post(ann.person, room, 'Already seen');
  await ben.request('PUT', `/v1/rooms/${room}/read`, { seq, ordinal });
  const last = await ann.post(room, 'We ship today');
  await summarize(room);
  const call = await model.next();
  expect(call.body.messages[1]!.content).toMatch(/^Ann: We ship today\n\nSummarize/);
  call.finish('Shipping.');
  const summary = { text: 'Shipping.', outcome: 'complete', summary: { scope: 'unread', messages: 1, partial: false } };
  await eventually(asker.live).toMatchObject([summary]);
  await ann.stop(room, asker.live()[0]!.id);
  expect([await ann.answers(room), await ben.answers(room), await head(room)]).toMatchObject([[], [summary], last]);
  expect(owner.signals.join()).not.toContain('Shipping');
  await ben.stop(room, asker.live()[0]!.id);
  expect(await ben.answers(room)).toEqual([]);
});

test('/summarize covers a thread, or recent messages, and reports what did not fit', async () => {
  const room = await ann.group(ben);
  expect(await summarize(room)).toEqual({ text: expect.stringContaining('no messages') });
  const thread = { root: await ann.post(room, 'Budget') };
  await ann.post(room, 'Approved', { thread });
  for (let n = 1; n <= 8; n++) await ann.post(room, `part${n} ${'word '.repeat(120)}`);
  await summarize(room, { thread });
  const replaced = await model.next();
  expect(replaced.body.messages[1]!.content).toMatch(/^Ann: Budget\n\nAnn: Approved\n\nSummarize/);

  await summarize(room, { text: 'from:999' });
  const call = await model.next();
  expect(call.prompt.match(/part\d/g)).toEqual(['part5', 'part6', 'part7', 'part8']);
  call.finish('Words.');
  await eventually(() => ben.answers(room)).toMatchObject([
    { outcome: 'complete', summary: { scope: 'recent', messages: 4, partial: true } },
  ]);
  await eventually(() => replaced.isClosed).toBe(true);
});

test('disabling its account turns it off everywhere', async () => {
  const room = await ann.group();
  await admin.request('PATCH', `/v1/admin/users/${ASSISTANT_USER}`, { disabled: true });
  expect([await ann.info(), await ann.settings(room)]).toMatchObject([{ available: false }, { state: 'off' }]);
  await admin.request('PATCH', `/v1/admin/users/${ASSISTANT_USER}`, { disabled: false });
  expect((await exchange(room, 'back')).outcome).toBe('complete');
});

test('the instructions of a direct room are part of a data export', { tags: 'extended' }, async () => {
  await admin.update(await admin.direct(), { instructions: 'Call me Captain.' });
  const archive = await unzip(await exportData(node.url, admin.person));
  expect(Object.values(archive).join()).toContain('Call me Captain.');
});
