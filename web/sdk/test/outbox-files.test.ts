// A message with files keeps its place in the outbox, and is posted once or stays visibly unsent, through outages and reloads.

import { IDBFactory } from 'fake-indexeddb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Client, editUnsent, FilesApi, OutboxFiles, RequestError, UploadQueue, type FileInfo, type OutgoingMessage } from '../src';
import { BrowserOutbox, UserStorage } from '../src/browser';

const ROOM = 'room';
const upload = vi.spyOn(FilesApi.prototype, 'upload');
const cancel = vi.spyOn(FilesApi.prototype, 'cancel');
let posted: OutgoingMessage[];

const texts = (): string[] => posted.map(({ text }) => text);
const infoOf = (id: string): FileInfo => ({ attachment: { id } }) as FileInfo;
const never = (): Promise<never> => new Promise(() => undefined);
const failOnce = (code: string): unknown => upload.mockRejectedValueOnce(new RequestError(code, code));

beforeEach(() => {
  posted = [];
  const items: Record<string, string> = Object.create({
    getItem: (key: string) => items[key] ?? null,
    setItem: (key: string, value: string) => (items[key] = value),
    removeItem: (key: string) => delete items[key],
  }) as Record<string, string>;
  const globals = { window: { localStorage: items }, navigator: {}, indexedDB: new IDBFactory() };
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  upload.mockReset().mockImplementation(async (_room, file) => infoOf(await file.text()));
  cancel.mockReset().mockResolvedValue();
});
afterEach(() => void vi.useRealTimers());

/** A page that starts offline. It shares only the browser's storage with other pages. */
async function openPage(user: string = 'ann') {
  const storage = new UserStorage('test');
  const store = new BrowserOutbox(storage);
  storage.open(user);
  const client = new Client({ base: 'http://127.0.0.1:1', outbox: store });
  const { outbox } = client;
  const state = vi.spyOn(client.connection, 'state', 'get').mockReturnValue('waiting');
  const ordered = vi.spyOn(client.connection, 'ordered').mockImplementation(async (_order, act) => {
    if ('post' in act) posted.push(act.post);
    return { id: 1, seq: posted.length };
  });
  const on = vi.spyOn(client, 'on');
  const queue = new UploadQueue(client);
  const files = new OutboxFiles(client, queue);
  await outbox.reload();
  return {
    client,
    outbox,
    storage,
    store,
    queue,
    files,
    ordered,
    connect(): void {
      state.mockReturnValue('open');
      for (const [, listener] of on.mock.calls) listener(undefined as never);
      outbox.hold(true);
      outbox.setOnline(true);
    },
    async say(text: string, ...contents: string[]): Promise<string> {
      const uploads = contents.map((content) => ({ file: new File([content], 'file.txt') }));
      const putFiles = vi.spyOn(store, 'putFiles').mockClear();
      const { cmid } = await (uploads.length > 0 ? files.send(ROOM, { text }, uploads) : client.post(ROOM, text));
      if (uploads.length > 0 && client.connection.state !== 'open')
        await vi.waitUntil(() => putFiles.mock.settledResults[0]?.type === 'fulfilled');
      return cmid;
    },
  };
}

test('messages with and without files arrive in the order of writing', async () => {
  const page = await openPage();
  upload.mockImplementationOnce(() => vi.waitUntil(() => !page.outbox.entries[3]!.uploads).then(() => infoOf('photo')));
  for (const [text, ...contents] of [['1'], ['2', 'photo'], ['3'], ['4', 'sticker'], ['5']]) await page.say(text!, ...contents);
  page.connect();
  await vi.waitFor(() => expect(texts()).toEqual(['1', '2', '3', '4', '5']));
  expect(posted[3]).toEqual({ text: '4', attachments: [{ id: 'sticker' }] });
  expect([page.queue.uploads, cancel.mock.calls]).toEqual([[], []]);
});

test.each([
  ['small', 1, 60_000],
  ['large', 10_000_001, 10_000],
])('text passes a slow upload of a %s file, but another file does not', async (_, bytes, waitMs) => {
  const page = await openPage();
  upload.mockImplementationOnce(never);
  await page.say('Slow', 'x'.repeat(bytes));
  await page.say('Text');
  await page.say('File', 'small');
  await page.client.send(ROOM, { text: 'Elsewhere', thread: { root: 1 } });
  page.connect();
  await vi.waitUntil(() => !page.outbox.entries[2]!.uploads && posted.length > 0);
  expect(texts()).toEqual(['Elsewhere']);
  await vi.advanceTimersByTimeAsync(waitMs);
  await vi.waitFor(() => expect(texts()).toEqual(['Elsewhere', 'Text']));
});

test.each(['too_long', 'read_only'])('an upload that fails with %s holds nothing back, and waits for a retry', async (code) => {
  const page = await openPage();
  failOnce(code);
  const cmid = await page.say('Budget', 'figures');
  await page.say('Later', 'other');
  page.connect();
  await vi.waitFor(() => expect(texts()).toEqual(['Later']));
  expect(page.outbox.entries[0]).toMatchObject({ state: 'failed', error: { code } });
  await page.outbox.retry(cmid);
  expect(await page.client.stored(page.outbox.entries[0]!)).toEqual({ seq: 2 });
});

test('an upload that an outage interrupted is retried on reconnect', async () => {
  const page = await openPage();
  failOnce('offline');
  page.connect();
  await page.say('Budget', 'figures');
  await vi.waitUntil(() => page.queue.uploads[0]?.error);
  expect(page.outbox.entries[0]?.state).toBe('queued');
  page.connect();
  await vi.waitFor(() => expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: 'figures' }] }]));
});

test('an upload that keeps failing while connected shows its error, and is still retried', async () => {
  const page = await openPage();
  await page.say('Budget', 'figures');
  failOnce('unavailable');
  failOnce('unavailable');
  page.connect();
  await vi.advanceTimersByTimeAsync(30_000);
  await vi.waitFor(() => expect(page.outbox.entries[0]).toMatchObject({ state: 'queued', uploads: [{ willRetry: true }] }));
  await vi.advanceTimersByTimeAsync(30_000);
  await vi.waitFor(() => expect(texts()).toEqual(['Budget']));
});

test('the next page sends what a crashed one left, without the files and messages that were taken back', async () => {
  const crashed = await openPage();
  const cmid = await crashed.say('Budget', 'wrong', 'figures');
  await crashed.files.removeFile(cmid, 0);
  await crashed.outbox.withdraw(await crashed.say('Mistake', 'other'));
  const page = await openPage();
  page.connect();
  await vi.waitFor(() => expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: 'figures' }] }]));
  expect(await page.store.loadFiles(cmid)).toBeUndefined();
});

test('a file that the browser did not keep fails its message', async () => {
  const crashed = await openPage();
  vi.spyOn(crashed.store, 'putFiles').mockResolvedValue();
  await crashed.say('Budget', 'figures');
  const page = await openPage();
  page.connect();
  await vi.waitFor(() => expect(page.outbox.entries).toMatchObject([{ state: 'failed', error: { code: 'file_lost' } }]));
  expect(upload).not.toHaveBeenCalled();
});

test('a file that can no longer be read is uploaded from its stored copy', async () => {
  const page = await openPage();
  upload.mockRejectedValueOnce(new DOMException('changed', 'NotReadableError'));
  await page.say('Budget', 'figures');
  page.connect();
  await vi.waitFor(() => expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: 'figures' }] }]));
});

test('a file is not uploaded to an encrypted room without encryption', async () => {
  const page = await openPage();
  page.client.rooms.encrypted.set(ROOM, 1);
  await page.say('Budget', 'figures');
  page.connect();
  await vi.waitUntil(() => page.outbox.entries[0]?.state === 'failed');
  expect(upload).not.toHaveBeenCalled();
});

test('an ended login keeps the files, and a sign-out erases them', async () => {
  const page = await openPage();
  const cmid = await page.say('Budget', 'figures');
  page.outbox.clear();
  await vi.waitUntil(() => page.queue.uploads.length === 0);
  expect(await page.store.loadFiles(cmid)).toHaveLength(1);
  page.storage.erase();
  expect([await page.store.load(), await page.store.loadFiles(cmid)]).toEqual([[], undefined]);
});

test('if the outbox is full, the files stay in their group', async () => {
  const page = await openPage();
  vi.spyOn(page.outbox, 'add').mockRejectedValueOnce(new RequestError('busy', 'the outbox is full'));
  page.queue.add(ROOM, 'composer', [{ file: new File([], 'file.txt') }]);
  await expect(page.files.sendGroup(ROOM, { text: 'Budget' }, 'composer')).rejects.toMatchObject({ code: 'busy' });
  expect(page.queue.of('composer')).toHaveLength(1);
});

test.each(['kept', 'removed'])('a file that was attached days ago, and that the server has %s, is posted', async (fate) => {
  const page = await openPage();
  const resumed: (string | undefined)[] = [];
  upload.mockImplementation(async (_room, _file, { resume, onProgress } = {}) => {
    resumed.push(resume);
    if (resume && fate === 'removed') throw new RequestError('not_found', '');
    const id = resume ?? `upload ${resumed.length}`;
    onProgress?.(1, id);
    return infoOf(id);
  });
  page.connect();
  page.queue.add(ROOM, 'composer', [{ file: new File(['figures'], 'file.txt') }]);
  await vi.waitUntil(() => page.queue.uploads[0]?.attachment);
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 3 * 86_400_000);
  await page.files.sendGroup(ROOM, { text: 'Budget' }, 'composer');
  await vi.waitUntil(() => posted.length > 0).finally(() => now.mockRestore());
  expect(posted).toEqual([{ text: 'Budget', attachments: [{ id: fate === 'kept' ? 'upload 1' : 'upload 3' }] }]);
});

test('the sender posts the text that another page has just edited, also after an upload', async () => {
  const sender = await openPage();
  const other = await openPage();
  const cmids = [await sender.say('Frist'), await sender.say('Secnod', 'figures')];
  await other.outbox.reload();
  await editUnsent(other.client, ROOM, cmids[0]!, 'First');
  await editUnsent(other.client, ROOM, cmids[1]!, 'Second');
  sender.connect();
  await vi.waitFor(() => expect(texts()).toEqual(['First', 'Second']));
});

test('a message that leaves while it is being edited gets an ordinary edit', async () => {
  const page = await openPage();
  const cmid = await page.say('Frist');
  page.connect();
  await editUnsent(page.client, ROOM, cmid, 'First');
  const sent = (): unknown[] => page.ordered.mock.calls.map(([, act]) => act);
  await vi.waitFor(() => expect(sent()).toEqual([{ post: { text: 'Frist' } }, { edit: { target: 1, text: 'First' } }]));
});
