// What an import makes of each kind of content: it is converted, or counted with an example.
// @module-tag quick

import { createRequire } from 'node:module';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Backend } from '../src/backend';
import { jsonLines, SLACK, zip } from '../src/exports';
import { Importer, slackExport, slackTime } from '../src/importer';

let backend: Backend, importer: Importer;

beforeAll(async () => void (backend = await Backend.start()));
beforeEach(() => void (importer = new Importer(backend.node.url, backend.admin)));
afterAll(() => backend?.stop());

const richText = (text: string) => ({ type: 'rich_text', elements: [{ type: 'rich_text_section', elements: [{ type: 'text', text }] }] });

test.each([
  [{ text: 'typed *once*', blocks: [richText('typed once')] }, 'typed **once**'],
  [{ blocks: [richText('only blocks')] }, 'only blocks'],
  [
    { text: 'New', attachments: [{ pretext: 'New', title: 'T-1', title_link: 'https://t.test/1', fallback: 'New' }] },
    'New\n\n[T-1](https://t.test/1)',
  ],
  [{ text: 'Look', attachments: [{ is_share: true, author_name: 'Olga', text: 'one\ntwo' }] }, 'Look\n\n> Olga\n>\n> one\n> two'],
  [{ text: 'See', attachments: [{ is_app_unfurl: true, text: 'Fix it' }] }, 'See\n\n> Fix it'],
  [{ text: '# of users\n```\n# comment\n```' }, '\u200b# of users\n```\n# comment\n```'],
  [{ files: [{ id: 'F9', mode: 'hidden_by_limit' }] }, "_(file hidden by Slack's free plan)_"],
  [{ files: [{ name: 'Doc', mode: 'external', url_private: 'https://d.test/open?id=1' }] }, '[Doc](https://d.test/open?id=1)'],
  [{ text: '`<https://g.test/c/1f|1f>`' }, '`1f` <https://g.test/c/1f>'],
  [{ text: ' ' }, '_(no content in the export)_'],
])('Slack message %j', async (message, text) => {
  await importer.run(slackExport([message]));
  expect(importer.texts).toEqual([text]);
});

test('unread files and fields are counted with an example that has no token', async () => {
  const message = { text: 'hi', call: { join: 'https://c.test/1?t=secret' }, attachments: [{ text: 'card', novel: 'lost words' }] };
  const { skipped, examples } = await importer.run({
    ...slackExport([message, message]),
    'talk/canvas_in_the_conversation.json': [{ id: 'F1' }],
    'unlisted/2024-03-01.json': [],
    'logs.json': [],
  });
  expect(Object.entries(skipped).map(([reason, count]) => [count, examples![reason]])).toEqual([
    [1, 'talk/canvas_in_the_conversation.json'],
    [1, 'unlisted/2024-03-01.json'],
    [1, 'logs.json'],
    [2, 'lost words'],
    [2, 'https://c.test/1'],
  ]);
});

/** An export in which the folder of the channel `name` is named `bytes`. */
function withFolder(name: string, bytes: Buffer): Blob {
  const standIn = 'Q'.repeat(bytes.length);
  const file = zip({
    'channels.json': [{ id: 'C1', name }],
    [`${standIn}/2024-03-01.json`]: [{ ts: slackTime(0), user: 'U1', text: 'hi' }],
  });
  for (const at of [file.indexOf(standIn), file.lastIndexOf(standIn)]) bytes.copy(file, at);
  return new Blob([file]);
}

test('a folder with decomposed accents is found', async () => {
  await importer.run(withFolder('café', Buffer.from('café'.normalize('NFD'))));
  expect(importer.texts).toEqual(['hi']);
});

test('a folder in a legacy code page is reported', async () => {
  const { skipped } = await importer.run(withFolder('発表', Buffer.from('94ad955c', 'hex')));
  expect(skipped).toEqual({ 'day in a folder whose name is not UTF-8': 1 });
});

test('each team of an Enterprise Grid export is a workspace', async () => {
  const teams = ['east', 'west'].flatMap((team) =>
    Object.entries(slackExport([{ text: team }])).map(([name, content]) => [`teams/${team}/${name}`, content]),
  );
  expect(await importer.run({ 'org_users.json': SLACK['users.json'], ...Object.fromEntries(teams) }, { workspace: '' })).toMatchObject({
    messages: 2,
  });
  expect(importer.texts).toEqual(['west']);
});

test('all of Slack’s emoji names are known, and former members keep their reactions', async () => {
  const table = (set: string) => {
    const names = createRequire(import.meta.url)(`emojibase-data/en/shortcodes/${set}.json`) as Record<string, string | string[]>;
    return new Map(Object.entries(names).flatMap(([points, each]) => [each].flat().map((name) => [name, points])));
  };
  const [slack, github] = [[...table('iamcal')], table('github')];
  const header =
    "# Slack's emoji names that differ from GitHub's. Generated from emojibase-data (MIT) by web/e2e/api/import-content.test.ts.\n";
  const rows = slack.filter(([name, points]) => github.get(name) !== points).map((row) => `${row.join(' ')}\n`);
  await expect(header + rows.toSorted().join('')).toMatchFileSnapshot('../../../features/src/transfer/read/slack_emoji.txt');

  const messages = slack.map(([name]) => ({ text: name, reactions: [{ name, users: ['U2'] }] }));
  await importer.run(slackExport(messages, { members: [], is_archived: true }));
  const found = importer.events.flatMap(({ body }) => (typeof body !== 'string' && 'react' in body ? body.react.emoji : []));
  const wanted = slack.map(([, points]) => String.fromCodePoint(...points.split('-').map((hex) => parseInt(hex, 16))));
  const plain = (emoji: string) => emoji.replaceAll('\ufe0f', '');
  expect(found.map(plain)).toEqual(wanted.map(plain));
});

const discord = (channel: object, messages: [id: number, fields: object][]) => ({
  guild: { id: '1', name: 'Guild' },
  channel,
  messages: messages.map(([id, fields]) => ({ id: String(id), timestamp: slackTime(id), author: { id: '7', name: 'max' }, ...fields })),
});
const mattermost = (...posts: object[]) =>
  jsonLines([
    { type: 'version', version: 1 },
    { type: 'channel', channel: { team: 't', name: 'c', type: 'O' } },
    ...posts.map((post, index) => ({ type: 'post', post: { team: 't', channel: 'c', user: 'pat', create_at: 1.7e12 + index, ...post } })),
  ]);

test('a reversed Discord export is merged with its threads, and keeps forwards, embeds, titles and edit marks', async () => {
  const bot = { id: '8', name: 'ci', isBot: true, discriminator: '1234' };
  await importer.run({
    'chat.json': discord({ id: '2', name: 'chat' }, [
      [40, { author: bot, embeds: [{ fields: [{ name: 'State', value: 'green' }] }] }],
      [30, { forwardedMessage: { content: 'news' } }],
      [10, { content: String.raw`a\_b \*c\* C:\temp`, timestampEdited: slackTime(11) }],
    ]),
    'thread.json': discord({ id: '10', type: 'GuildPublicThread', categoryId: '2', name: 'Why?' }, [[20, { content: 'because' }]]),
  });
  expect(importer.texts).toEqual(['**Why?**\na_b \u200b*c* C:\\temp', 'because', '> _Forwarded_\n> news', '**State**: green']);
  expect(importer.messages.map(({ edited }) => edited)).toEqual([true, false, false, false]);
});

test('Mattermost cards follow the text', async () => {
  await importer.run({
    'a.jsonl': mattermost({ message: 'Build', props: { attachments: [{ text: '*one*' }, { text: '<https://c.test|two>' }] } }),
  });
  expect(importer.texts).toEqual(['Build\n\n*one*\n\n[two](https://c.test)']);
});

const NAMES = ['carol', 'dave', 'carol'];

test.each([
  ['Slack', slackExport(NAMES.map((username) => ({ user: undefined, bot_id: 'B1', username, text: 'hi' })))],
  [
    'Discord',
    {
      'a.json': discord(
        { id: '2', name: 'chat' },
        NAMES.map((name, id) => [id, { author: { id: '9', name, isBot: true }, content: 'hi' }]),
      ),
    },
  ],
  [
    'Mattermost',
    { 'a.jsonl': mattermost(...NAMES.map((name) => ({ message: 'hi', props: { from_webhook: 'true', override_username: name } }))) },
  ],
])('the speakers of a %s bridge are separate authors', async (_, file) => {
  const { authors } = await importer.run(file);
  expect(importer.messages.map(({ user }) => authors.find((author) => author.user === user)!.name)).toEqual(NAMES);
});

test('in JSON Lines a full-width name is the same author, and unknown fields are counted', async () => {
  const lines = ['ｋｉｍ', 'kim'].map((user, index) => ({ ts: slackTime(index), user, text: 'hi', subject: 'Plan' }));
  expect(await importer.run({ 'a.jsonl': jsonLines(lines) }, { room: 'wide' })).toMatchObject({
    authors: [{ username: 'kim' }],
    skipped: { 'message field `subject`': 2 },
  });
});
