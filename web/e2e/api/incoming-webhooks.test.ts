// Slack-style payloads arrive whole: blocks, attachments, long text and bursts.
// @module-tag quick

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import { until } from '../src/notified';

let backend: Backend, bot: string;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_LIMITS_USER_EVENTS_BURST: '20', HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '60' });
  bot = (await backend.server.bots.create({ name: 'alerts' })).id;
});
afterAll(() => backend?.stop());

/** Posts the payloads at once to a new room, and returns its texts. */
async function post(payloads: object[], headers = {}, status = 200) {
  const room = await backend.room(backend.admin);
  const url = backend.node.url + (await backend.server.bots.createIncomingWebhook(bot, room)).path;
  const responses = await Promise.all(payloads.map((payload) => fetch(url, { method: 'POST', body: JSON.stringify(payload), headers })));
  expect(responses.map((response) => response.status)).toEqual(payloads.map(() => status));
  return backend.texts(room);
}

const log = () => readFileSync(join(backend.node.directory, 'node.log'), 'utf8');
const plain = (text: string) => ({ type: 'plain_text', text });
const rich = (kind: string, ...elements: object[]) => ({ type: `rich_text${kind}`, elements });
const span = (text: string, style = {}) => ({ type: 'text', text, style });
const url = 'https://a.test/1';

test.each([
  [
    {
      attachments: [
        { author_name: 'Ada', title: '[FIRING] Disk', title_link: url, fields: [{ title: 'Hosts', value: 3 }], footer: 'shop' },
      ],
    },
    `Ada\n\n[[FIRING] Disk](${url})\n\n**Hosts**: 3\n\nshop`,
  ],
  [{ attachments: [{ title: 'TypeError', fallback: 'TypeError in cart' }] }, 'TypeError\n\nTypeError in cart'],
  [{ attachments: [{ blocks: [{ type: 'actions', elements: [{ type: 'button', text: plain('Open'), url }] }] }] }, `[Open](${url})`],
  [{ text: '🔴 Down', blocks: [{ type: 'header', text: plain('Down') }] }, '🔴 Down\n\n**Down**'],
  [{ text: '!!!', blocks: [{ type: 'header', text: plain('Down') }] }, '!!!\n\n**Down**'],
  [{ text: 'Down', blocks: [{ type: 'header', text: plain('Down again') }] }, '**Down again**'],
  [{ text: '<!subteam^S1>', blocks: [{ type: 'section', fields: [plain('a'), plain('<@channel>')] }] }, '@S1\n\na\n\n<\u200b@channel>'],
  [
    {
      blocks: [
        { type: 'markdown', text: '*italic*' },
        { type: 'image', image_url: url, alt_text: 'graph' },
      ],
    },
    `*italic*\n\n[graph](${url})`,
  ],
  [{ blocks: [rich('', rich('_quote', span('see ', { bold: true }), { type: 'link', url }))] }, `> **see** <${url}>`],
  [{ blocks: [rich('', rich('_list', rich('_section', span('a'))), rich('_preformatted', span('*b*')))] }, '- a\n\n```\n*b*\n```'],
  [
    {
      blocks: [
        {
          type: 'table',
          rows: [
            [plain('a'), plain('b')],
            [plain('1'), plain('2')],
          ],
        },
      ],
    },
    '| a | b |\n|---|---|\n| 1 | 2 |',
  ],
])('payload %j', async (payload, text) => {
  expect(await post([payload])).toEqual([text]);
});

test('long code is split between lines, in order, and a retry repeats no part', async () => {
  const lines = range(1, 5000).map((n) => `línea ${n}`);
  const payload = { text: ['```', ...lines, '```'].join('\n') };
  const parts = await post([payload, payload], { 'idempotency-key': 'once' });
  expect(parts).toHaveLength(4);
  expect(parts.flatMap((part) => /^```\n(.*)\n```$/s.exec(part)![1]!.split('\n'))).toEqual(lines);
});

test('a split alert that is resent without a key continues, and a delivered one is posted again', async () => {
  const api = new Api(backend.node.url);
  const room = await api.room(backend.admin, 'group', { name: 'slow' }, []);
  const hook = backend.node.url + (await backend.server.bots.createIncomingWebhook(bot, room)).path;
  const body = JSON.stringify({ text: `${'a'.repeat(10_000)}\n${'b'.repeat(10_000)}` });
  const send = async () => [
    (await fetch(hook, { method: 'POST', body })).status,
    (await backend.texts(room)).map((text) => text[0]).join(''),
  ];
  await api.ask('PUT', `/v1/rooms/${room}/access`, backend.admin, { viewers: 'signed_in' });
  await api.ask('PUT', `/v1/rooms/${room}/posting`, backend.admin, { slow_mode_seconds: 3600 });
  expect(await send()).toEqual([403, 'a']);
  expect(await send()).toEqual([403, 'a']);
  await api.ask('PUT', `/v1/rooms/${room}/posting`, backend.admin, {});
  expect(await send()).toEqual([200, 'ab']);
  expect(await send()).toEqual([200, 'abab']);
});

test('a burst beyond a user’s limit is accepted', async () => {
  expect(await post(range(1, 100).map((n) => ({ text: `alert ${n}` })))).toHaveLength(100);
});

test('a refusal is logged without the payload or the secret', async () => {
  await post([{ message: 'canary-q7x' }], {}, 400);
  await until(() => expect(log()).toMatch(/incoming webhook refused.*bad_request/));
  expect(log()).not.toMatch(/canary-q7x|hbw_/);
});
