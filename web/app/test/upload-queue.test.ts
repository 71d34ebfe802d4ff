// A sent message with files is posted once, or stays visible, through outages and reloads.

import 'fake-indexeddb/auto';
import { RequestError, type Client, type Entry, type FilesApi, type OutgoingMessage, type UploadOptions } from '@hubbub/sdk';
import { IDBFactory } from 'fake-indexeddb';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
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
  const { MemoryOutbox, Outbox, RequestError: PageError } = await import('@hubbub/sdk');
  const { UploadQueue } = await import('../src/files/uploadQueue');
  const { loadContents } = await import('../src/files/storedContents');
  const { sendWithFiles, useFiles } = await import('../src/files/store');
  const { unsent, unsentUploads } = await import('../src/model/unsent');
  const { unsentMessages } = await import('../src/unsent/messages');
  const connection = { state: 'waiting' };
  const on = vi.fn<(name: string, listener: () => void) => void>();
  const send = vi.fn(async ({ act }: Entry) => {
    if ('post' in act) posted.push(act.post);
  });
  const upload = vi.fn(async (_room: string, file: File, _options: UploadOptions) => ({ attachment: { id: await file.text() } }));
  const store = new MemoryOutbox();
  store.put = send;
  const outbox = new Outbox({ store, send: vi.fn(), headOf: () => 0 });
  const room = { log: { head: 0 }, state: { head: 7 } };
  const client = { connection, on, outbox, rooms: { on: vi.fn(), encrypted: new Map(), all: new Map([['room', room]]) } };
  const queue = new UploadQueue(client as unknown as Client, { upload } as unknown as FilesApi);
  unsent.open(user);
  queue.open(user);
  const uploads = () => useFiles.getState().uploads;
  return {
    queue,
    store,
    outbox,
    room,
    send,
    upload,
    uploads,
    unsent,
    stored: () => unsentUploads.keys(),
    shown: () => unsentMessages([], uploads()).map(({ text, failed }) => ({ text, failed })),
    errorOf: (code: string) => new PageError(code, code),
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
  vi.spyOn(page.outbox, 'add').mockRejectedValueOnce(new RequestError('busy', 'the outbox is full'));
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

test('deleting a message whose first file failed does not post its other files', async () => {
  const page = await openPage();
  page.upload.mockImplementation(async (_room, { name }) => {
    if (name === 'huge.txt') throw new Error('too large');
    return { attachment: { id: name } };
  });
  await page.say('Budget', 'huge', 'figures');
  page.connect();
  await vi.waitUntil(() => page.uploads()[0]?.error && page.uploads()[1]?.attachment);
  page.queue.cancel(...page.uploads());
  await new Promise((resolve) => setTimeout(resolve));
  expect([posted, page.uploads(), page.stored()]).toEqual([[], [], []]);
});

/** A page that ends after it has written the message to the outbox, and before it has removed its own record. */
async function crashWhilePosting(): Promise<Entry> {
  const crashed = await openPage();
  crashed.send.mockReturnValueOnce(new Promise(() => undefined));
  await crashed.say('Budget', 'figures');
  crashed.connect();
  return vi.waitUntil(() => crashed.send.mock.calls[0]?.[0]);
}

test('a message that may have been posted is repeated with its cmid and the earlier head', async () => {
  const { cmid } = await crashWhilePosting();
  const page = await openPage();
  page.room.state.head = 9;
  page.connect();
  await vi.waitUntil(() => page.stored().length === 0);
  expect(page.send.mock.calls).toMatchObject([[{ cmid, after: 7, state: 'sent' }]]);
});

test('a message that is still in the outbox is not added again', async () => {
  const entry = await crashWhilePosting();
  const page = await openPage();
  page.store.entries.set(entry.cmid, entry);
  page.connect();
  await vi.waitUntil(() => page.stored().length === 0);
  expect(posted).toEqual([]);
});

test('an upload that keeps failing while connected is shown as not sent, and is still retried', async () => {
  const page = await openPage();
  await page.say('Budget', 'figures');
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  page.failOnce('unavailable');
  page.failOnce('unavailable');
  page.connect();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(page.shown()).toEqual([{ text: 'Budget', failed: true }]);
  await vi.advanceTimersByTimeAsync(30_000);
  await vi.waitFor(() => expect(posted).toHaveLength(1));
});

test.each([
  ['succeeds', ['First', 'Second']],
  ['fails', ['Second']],
])('a message with a file waits until the upload of an earlier one %s', async (outcome, expected) => {
  const page = await openPage();
  page.upload.mockImplementation(async (_room, { name }) => {
    if (name === 'fast.txt') return { attachment: { id: 'fast' } };
    await vi.waitUntil(() => posted.length > 0 || page.uploads()[1]?.attachment);
    if (outcome === 'fails') throw new Error('too large');
    return { attachment: { id: 'slow' } };
  });
  await page.say('First', 'slow');
  await page.say('Second', 'fast');
  page.connect();
  await vi.waitUntil(() => posted.length === expected.length);
  expect(posted.map(({ text }) => text)).toEqual(expected);
});

test.each(['kept', 'removed'])(
  'a file that was attached days ago, and that the server has %s, is posted with its content',
  async (fate) => {
    const page = await openPage();
    const resumed: (string | undefined)[] = [];
    page.upload.mockImplementation(async (_room, _file, { resume, onProgress }) => {
      resumed.push(resume);
      if (resume && fate === 'removed') throw page.errorOf('not_found');
      const id = resume ?? `upload ${resumed.length}`;
      onProgress?.(1, id);
      return { attachment: { id } };
    });
    page.connect();
    page.queue.add([new File(['figures'], 'figures.txt')], { composer: 'room', room: 'room' });
    await vi.waitUntil(() => page.uploads()[0]?.attachment);
    vi.setSystemTime(Date.now() + 3 * 86_400_000);
    onTestFinished(() => void vi.useRealTimers());
    await page.say('Budget');
    await vi.waitUntil(() => posted.length > 0);
    expect(resumed).toEqual(fate === 'kept' ? [undefined, 'upload 1'] : [undefined, 'upload 1', undefined]);
    expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: fate === 'kept' ? 'upload 1' : 'upload 3' }] }]);
  },
);
