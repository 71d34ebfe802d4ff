// The assistant when the model endpoint fails, a limit is reached, or its node dies.

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Asker } from '../src/assistant';
import { range } from '../src/backend';
import { eventually } from '../src/browser';
import { logOf, readinessOf } from '../src/diagnostics';
import { Group } from '../src/group';
import { ModelServer, type ModelCall } from '../src/model-server';
import { outcome } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode, model: ModelServer, ann: Asker;

beforeAll(async () => {
  model = await ModelServer.start();
  node = await HubbubNode.start([], { ...model.env, HUBBUB_ASSISTANT_CONTEXT_TOKENS: '1000' });
  ann = await Asker.signUp(node.url, 'Ann');
});
afterAll(() => node.stop().finally(() => model.stop()));

async function restart(env: Record<string, string> = {}) {
  await node.kill();
  Object.assign(node.env, env);
  await node.run();
}

const OVERFLOW = 'the request exceeds the available context size';

test.each<[string, (call: ModelCall) => unknown, string, RegExp]>([
  ['a spent quota', (call) => call.refuse(429, 'insufficient_quota'), 'model_rate_limited', /rate limit or quota/],
  ['401', (call) => call.refuse(401, 'wrong key canary-q7x-model'), 'failed', /^\*The model could not answer/],
  ['an error that quotes the prompt', (call) => call.refuse(422, call.prompt), 'failed', /could not answer/],
  ['a prompt filter', (call) => call.response.writeHead(400).end('{"error":{"code":"content_filter"}}'), 'blocked', /content filter/],
  ['a context overflow', (call) => call.refuse(400, OVERFLOW), 'context_overflow', /too long for the model/],
  ['a web page', (call) => call.response.writeHead(200, { 'content-type': 'text/html' }).end('<p>'), 'failed', /could not answer/],
  ['a refusal in the stream', (call) => call.event({ error: { type: 'invalid_request_error' } }), 'failed', /could not answer/],
  [
    'a cut stream',
    (call) => call.send('Half').response.write('data: {"cho', () => call.response.socket!.end()),
    'interrupted',
    /^Half\n\n.*was lost/,
  ],
  ['a stream without an end marker', (call) => call.send('Half').response.end(), 'interrupted', /^Half\n\n.*was lost/],
  ['an error in the stream', (call) => call.send('Half').event({ error: { code: 500 } }), 'failed', /^Half\n\n.*could not answer/],
  ['an endless answer', (call) => call.send('ü'.repeat(20_000)), 'truncated', /^ü+\n\n.*length limit/],
])('%s gives a clear message', async (_, fault, expected, text) => {
  const room = await ann.group();
  const question = await ann.mention(room, 'canary-q7x');
  fault(await model.next());
  expect(await ann.answerTo(room, question)).toMatchObject({ outcome: expected, message: { text: expect.stringMatching(text) } });
});

async function answer(...replies: ((call: ModelCall) => unknown)[]) {
  const room = await ann.group();
  const question = await ann.mention(room);
  for (const reply of replies) reply(await model.next());
  return ann.answerTo(room, question);
}

test('an overloaded endpoint gets two more attempts, and its reason reaches the operator', async () => {
  const refuse = (status: number) => (call: ModelCall) => call.refuse(status, 'slow down');
  expect((await answer(refuse(529), refuse(503), refuse(429))).outcome).toBe('model_rate_limited');
  expect(await readinessOf(node)).toContain('HTTP 429: slow down');
  await eventually(() => logOf(node)).toContain('HTTP 429: slow down');
  expect((await answer(refuse(503), (call) => call.finish('Oslo'))).text).toBe('Oslo');
  expect(await readinessOf(node)).not.toContain('assistant');
});

test.each<[string, (call: ModelCall) => unknown]>([
  ['a closed connection', (call) => call.response.destroy()],
  ['an overload in the stream', (call) => call.send('').event({ error: { type: 'overloaded_error' } })],
  ['an error as JSON with status 200', (call) => call.refuse(200, 'the provider is down')],
  ['a stream that ends within its reasoning', (call) => call.send('<think>Hmm').response.end()],
])('%s is retried', async (_, fault) => {
  expect(await answer(fault, (call) => call.finish('Oslo'))).toMatchObject({ text: 'Oslo', outcome: 'complete' });
});

test('the third empty answer is final', async () => {
  const empty = (call: ModelCall): void => call.finish(' ');
  expect(await answer(empty, empty, empty)).toMatchObject({
    outcome: 'failed',
    message: { text: expect.stringMatching(/could not answer/) },
  });
});

test('reasoning is not posted, in any of its forms', async () => {
  const content = [
    { type: 'thinking', thinking: [{ type: 'text', text: 'Hmm' }] },
    { type: 'text', text: 'Os' },
  ];
  expect((await answer((call) => call.event({ choices: [{ delta: { content, reasoning_content: 'Hmm' } }] }).finish('lo'))).text).toBe(
    'Oslo',
  );
  expect((await answer((call) => call.send('<th').send('ink>Hmm</thi').finish('nk>\nOslo'))).text).toBe('Oslo');
  expect(await answer((call) => call.finish('<think>Hmm', 'length'))).toMatchObject({ text: '', outcome: 'truncated' });
  await eventually(() => logOf(node)).toContain('raise assistant.answer_tokens');
});

test('the end of unmarked reasoning withdraws what was streamed', async () => {
  const room = await ann.group();
  const question = await ann.mention(room);
  const call = (await model.next()).send('Let me see.\n');
  const streamed = async () => (await ann.answers(room))[0]?.text;
  await eventually(streamed).toContain('Let me see');
  call.send('</think>Os');
  await eventually(streamed).toBe('Os');
  call.finish('lo');
  expect((await ann.answerTo(room, question)).text).toBe('Oslo');
  await eventually(() => logOf(node)).toContain('set assistant.reasoning_prefilled');
  // The node now expects such reasoning, until an answer ends without any.
  expect((await answer((next) => next.finish('Let me see', 'length'))).text).toBe('');
  expect((await answer((next) => next.finish('Bergen'))).text).toBe('Bergen');
});

test('a request adapts to unsupported parameters and a smaller context window', async () => {
  const room = await ann.group();
  for (const n of range(1, 6)) await ann.post(room, `${n} ${'word '.repeat(120)}`);
  const question = await ann.mention(room);
  const first = await model.next();
  expect(first.prompt.length).toBeLessThan(3_000);
  first.refuse(400, OVERFLOW);
  (await model.next()).refuse(400, 'use max_completion_tokens instead');
  (await model.next()).refuse(422, 'unknown field stream_options');
  const last = await model.next();
  expect(Object.keys(last.body).sort()).toEqual(['max_completion_tokens', 'messages', 'model', 'stream']);
  expect(last.prompt.length).toBeLessThan(1_500);
  last.finish('Fits');
  expect((await ann.answerTo(room, question)).text).toBe('Fits');
  expect((await ann.answerTo(room, await ann.mention(room, 'word '.repeat(700)))).outcome).toBe('context_overflow');
});

test('a killed node finishes the open question after its restart, and repeats no other', async () => {
  const room = await ann.direct();
  await ann.post(room, 'one');
  (await model.next()).finish('First');
  const question = await ann.post(room, 'two');
  (await model.next()).send('Lost');
  await restart();
  (await model.next()).finish('Second');
  await ann.answerTo(room, question);
  expect((await ann.posted(room)).map(({ text }) => text)).toEqual(['First', 'Second']);
  expect(model.waiting).toEqual([]);
});

test('the timeout and the concurrency and rate limits give clear messages', async () => {
  await restart({ HUBBUB_ASSISTANT_TIMEOUT_MS: '2000', HUBBUB_ASSISTANT_CONCURRENCY: '1', HUBBUB_ASSISTANT_REQUESTS_PER_HOUR: '3' });
  const [room, other] = [await ann.group(), await ann.group()];
  const slow = await ann.mention(room);
  const call = (await model.next()).send('Half');
  const thinking = setInterval(() => call.send(null), 100);
  onTestFinished(() => clearInterval(thinking));
  expect((await ann.answerTo(other, await ann.mention(other))).message.text).toContain('busy');
  clearInterval(thinking);
  expect(await ann.answerTo(room, slow)).toMatchObject({ text: 'Half', outcome: 'timeout' });
  expect((await ann.answerTo(room, await ann.mention(room))).message.text).toContain('did not respond in time');
  expect((await ann.answerTo(room, await ann.mention(room))).message.text).toContain('hourly limit');
  expect(await outcome(ann.summarize(room))).toMatch(/^rate_limited/);
  expect(model.waiting.splice(0)).toHaveLength(1);
});

test('without a URL there is no assistant', async () => {
  const room = await ann.group();
  await restart({ HUBBUB_ASSISTANT_URL: '' });
  expect((await ann.info()).available).toBe(false);
  expect(await outcome(ann.settings(room))).toContain('not enabled on this server');
  expect(JSON.stringify(await ann.request('GET', '/v1/commands'))).not.toContain('summarize');
});

test('each question gets exactly one answer although a cluster node dies mid-stream', { tags: 'cluster' }, async () => {
  const cluster = await Group.start(3, { ...model.env, HUBBUB_ASSISTANT_CONCURRENCY: '64', HUBBUB_ASSISTANT_TIMEOUT_MS: '300000' });
  onTestFinished(() => cluster.stop());
  await eventually(() => cluster.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)?.length).toBe(3);
  const ben = await Asker.signUp(cluster.urls[2]!, 'Ben');
  // With this many rooms, the killed node owns at least one in all but one of a million runs.
  const rooms = await Promise.all(range(1, 36).map(() => ben.group()));
  const { signals } = await ben.watch(rooms[0]!);
  const sources = await Promise.all(rooms.map((room) => ben.post(room, 'The launch is on Friday')));
  const questions = await Promise.all(rooms.map((room) => ben.mention(room, 'When is the launch?')));
  const started: ModelCall[] = [];
  await eventually(async () => {
    started.push(...model.waiting.splice(0).map((call) => call.send('First')));
    return Promise.all(rooms.map(async (room) => (await ben.answers(room))[0]?.text));
  }).toEqual(rooms.map(() => 'First'));
  await eventually(() => signals.join()).toContain('First');

  await cluster.kill(0);
  for (const call of started) call.finish(' attempt');
  const posted = () => Promise.all(rooms.map((room) => ben.posted(room)));
  await eventually(() => {
    for (const call of model.waiting.splice(0)) call.finish('Second attempt');
    return posted();
  }).toMatchObject(questions.map((question, index) => [{ question, outcome: 'complete', sources: [sources[index]] }]));
  const texts = (await posted()).flat().map(({ text }) => text);
  expect(texts).toContain('Second attempt');
  expect(texts).toEqual(rooms.map(() => expect.stringMatching(/^(First|Second) attempt$/)));
});
