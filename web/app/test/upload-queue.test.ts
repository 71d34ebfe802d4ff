// A sent message with files is posted once, or stays visible, through outages and reloads.

import 'fake-indexeddb/auto';
import { RequestError, type Client, type FilesApi, type OutgoingMessage } from '@hubbub/sdk';
import { IDBFactory } from 'fake-indexeddb';
import { beforeEach, expect, test, vi } from 'vitest';
import en from '../src/words/en';

let items: Record<string, string>;
let posted: OutgoingMessage[];

beforeEach(() => {
  posted = [];
  items = Object.create({
    getItem: (key: string) => items[key] ?? null,
    setItem: (key: string, value: string) => (items[key] = value),
    removeItem: (key: string) => delete items[key],
  }) as Record<string, string>;
  const globals = { localStorage: items, window: { localStorage: items }, navigator: {}, indexedDB: new IDBFactory() };
  for (const [name, value] of Object.entries({ ...globals, addEventListener: vi.fn(), removeEventListener: vi.fn() }))
    vi.stubGlobal(name, value);
});

/** A page that starts offline. It has its own modules, and shares only the browser's storage with earlier pages. */
async function openPage(user: string = 'ann') {
  vi.resetModules();
  (await import('../src/words')).speak('en', en);
  const { RequestError: PageError } = await import('@hubbub/sdk');
  const { UploadQueue } = await import('../src/files/uploadQueue');
  const { loadContents } = await import('../src/files/storedContents');
  const { sendWithFiles, useFiles } = await import('../src/files/store');
  const { unsent, unsentUploads } = await import('../src/model/unsent');
  const { unsentMessages } = await import('../src/unsent/messages');
  const connection = { state: 'waiting' };
  const on = vi.fn<(name: string, listener: () => void) => void>();
  const send = vi.fn(async (_room: string, message: OutgoingMessage) => posted.push(message));
  const upload = vi.fn(async (_room: string, file: File) => ({ attachment: { id: await file.text() } }));
  const client = { connection, on, send, rooms: { on: vi.fn(), encrypted: new Map() } };
  const queue = new UploadQueue(client as unknown as Client, { upload } as unknown as FilesApi);
  unsent.open(user);
  queue.open(user);
  const uploads = () => useFiles.getState().uploads;
  return {
    queue,
    send,
    upload,
    uploads,
    unsent,
    stored: () => unsentUploads.keys(),
    shown: () => unsentMessages([], uploads()).map(({ text, failed }) => ({ text, failed })),
    failOnce: (code: string) => upload.mockRejectedValueOnce(new PageError(code, code)),
    connect(): void {
      connection.state = 'open';
      for (const [, listener] of on.mock.calls) listener();
    },
    async say(text: string, ...contents: string[]): Promise<void> {
      const files = contents.map((content) => new File([content], `${content}.txt`));
      queue.add(files, { composer: 'room', room: 'room' });
      sendWithFiles('room', { text });
      await loadContents('');
    },
  };
}

test('an upload that an outage interrupted is retried on reconnect', async () => {
  const page = await openPage();
  page.failOnce('offline');
  page.connect();
  await page.say('Budget', 'figures');
  await vi.waitUntil(() => page.uploads()[0]?.error);
  expect(page.shown()).toEqual([{ text: 'Budget', failed: false }]);
  page.connect();
  await vi.waitUntil(() => page.uploads().length === 0);
  expect([posted, page.stored()]).toEqual([[{ text: 'Budget', attachments: [{ id: 'figures' }] }], []]);
});

test.each(['too_long', 'read_only'])('an upload that fails with %s waits for the user', async (code) => {
  const page = await openPage();
  page.failOnce(code);
  page.connect();
  await page.say('Budget', 'figures');
  await vi.waitUntil(() => page.uploads()[0]?.error);
  page.connect();
  expect([page.shown(), page.upload.mock.calls.length]).toEqual([[{ text: 'Budget', failed: true }], 1]);
});

test('a message that the outbox refuses is kept, and can be retried', async () => {
  const page = await openPage();
  page.send.mockRejectedValueOnce(new RequestError('busy', 'the outbox is full'));
  page.connect();
  await page.say('Budget', 'figures');
  await vi.waitUntil(() => page.shown()[0]?.failed);
  page.queue.retry(page.uploads()[0]!);
  await vi.waitUntil(() => page.uploads().length === 0);
  expect(posted).toHaveLength(1);
});

test('the next page sends what a crashed one left, without the files and messages that were taken back', async () => {
  const crashed = await openPage();
  await crashed.say('Budget', 'wrong', 'figures');
  crashed.queue.cancel(crashed.uploads()[0]!);
  await crashed.say('Mistake', 'other');
  crashed.queue.unsend(crashed.uploads()[1]!.message!);
  const page = await openPage();
  page.connect();
  await vi.waitUntil(() => page.stored().length === 0);
  expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: 'figures' }] }]);
});

test('if the browser could not store the file, the caption is shown as not sent', async () => {
  vi.stubGlobal('indexedDB', undefined);
  await (await openPage()).say('Budget', 'figures');
  const page = await openPage();
  page.connect();
  await vi.waitUntil(() => page.shown().length > 0);
  expect([page.shown(), page.upload.mock.calls]).toEqual([[{ text: 'Budget', failed: true }], []]);
});

test('an ended login keeps the message', async () => {
  const page = await openPage();
  await page.say('Budget', 'figures');
  page.queue.clear();
  expect(page.shown()).toEqual([]);
  page.queue.open('ann');
  page.connect();
  await vi.waitFor(() => expect(posted).toHaveLength(1));
});

test.each(['a sign-out', "another user's sign-in"])('%s erases the caption and the file', async (cause) => {
  const page = await openPage();
  await page.say('Budget', 'figures');
  if (cause === 'a sign-out') page.unsent.erase();
  else await openPage('ben');
  expect(JSON.stringify(items)).not.toContain('Budget');
  await vi.waitFor(async () => expect(await indexedDB.databases()).toEqual([]));
});
