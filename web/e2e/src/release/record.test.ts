// Records a browser's storage. tests/release/record.py runs it against a released node, which serves that release's web client
// and element.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, WebSocketRoute } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../browser';
import { button, confirm, field, sees } from '../controls';
import { editField, ElementHost, UNSENT } from './components';
import {
  CACHED,
  DRAFT,
  editor,
  ENCRYPTED,
  ENCRYPTED_FILE,
  OFFLINE_DRAFT,
  QUEUED,
  reads,
  UNSAVED_EDIT,
  UNSENT_FILE,
  type BrowserFixture,
} from './scenario';
import { saveStorage, storedRows } from './storage';

interface Task {
  url: string;
  password: string;
  rooms: Record<'secret' | 'cached' | 'group' | 'uploads' | 'widget' | 'stream', string>;
  document: string;
  directory: string;
}

/** Returns the tab, and a function that cuts its WebSocket for good. */
async function signIn(browser: Browser, { url, password }: Task, name: string): Promise<[Tab, () => Promise<void>]> {
  const tab = await Tab.open(browser, url, { serviceWorkers: 'block' });
  let sockets: WebSocketRoute[] | null = [];
  await tab.refuseHttpFallback();
  await tab.context.routeWebSocket(/./, (socket) => (sockets ? sockets.push(socket, socket.connectToServer()) : socket.close()));
  await tab.signIn({ name, password, display: '', id: '', access: '' });
  const disconnect = async (): Promise<void> => {
    const open = sockets ?? [];
    sockets = null;
    await Promise.all(open.map((socket) => socket.close()));
  };
  return [tab, disconnect];
}

/** Returns Ben's recovery key. */
async function talkEncrypted(ada: Tab, ben: Tab, room: string): Promise<string> {
  for (const tab of [ada, ben]) await tab.enter(room);
  await ada.page.getByRole('heading', { level: 1, name: 'secret' }).click();
  await confirm(ada, 'Turn on encryption');
  await confirm(ada, 'Turn on permanently');
  for (const tab of [ada, ben]) await button(tab, 'Set up recovery').waitFor();
  const file = { name: ENCRYPTED_FILE.name, mimeType: 'text/plain', buffer: Buffer.from(ENCRYPTED_FILE.content) };
  await ada.page.locator('input[type="file"]').setInputFiles(file);
  await ada.say(ENCRYPTED.received);
  await reads(ben, ENCRYPTED.received);
  await ben.say('a tpyo');
  await reads(ben, 'a tpyo');
  await ben.composer.press('ArrowUp');
  await eventually(() => ben.composer.inputValue()).toBe('a tpyo');
  await ben.say(ENCRYPTED.edited);
  await reads(ada, ENCRYPTED.edited);
  await button(ben, 'Set up recovery').click();
  await confirm(ben, 'Create recovery key');
  const recoveryKey = await field(ben, 'Recovery key').innerText();
  await confirm(ben, 'I have saved it');
  await sees(ben, 'your keys are backed up');
  await confirm(ben, 'Close');
  return recoveryKey;
}

/** The tab must be disconnected. */
async function leaveUnsentFile(tab: Tab, room: string): Promise<void> {
  const { name, content, caption } = UNSENT_FILE;
  await tab.enter(room);
  await tab.page.locator('main input[type="file"]').setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(content) });
  await tab.say(caption);
  await eventually(() => storedRows(tab, 'hubbub-uploads', 'contents')).not.toBe('[]');
}

test.runIf(process.env.HUBBUB_RECORD)('record the browser', async () => {
  const task = JSON.parse(process.env.HUBBUB_RECORD!) as Task;
  const { rooms, document } = task;
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const [[ada], [ben, disconnect]] = await Promise.all([signIn(browser, task, 'ada'), signIn(browser, task, 'ben')]);
  const recoveryKey = await talkEncrypted(ada, ben, rooms.secret);

  await ben.page.locator('nav button[aria-haspopup]').click();
  await ben.page.getByRole('radio', { name: 'Do not disturb' }).click();
  await ben.enter(rooms.group);
  await ben.composer.fill(DRAFT);
  await ben.enter(rooms.cached);
  await ben.say(CACHED);
  await reads(ben, CACHED);
  await eventually(() => storedRows(ben, 'hubbub', 'rooms')).toContain(CACHED);

  await button(ben, 'Documents').click();
  await ben.page.getByRole('link', { name: 'Minutes' }).click();
  await ben.page.locator('main [data-status="saved"]').waitFor();
  await disconnect();
  await editor(ben).press('Control+End');
  await ben.page.keyboard.insertText(UNSAVED_EDIT);
  await eventually(() => storedRows(ben, 'hubbub-documents', 'unsaved')).not.toBe('[]');
  await leaveUnsentFile(ben, rooms.uploads);
  await ben.enter(rooms.cached);
  await ben.say(QUEUED);
  await eventually(() => storedRows(ben, 'hubbub', 'outbox')).toContain(QUEUED);
  await ben.composer.fill(OFFLINE_DRAFT);
  const fixture: BrowserFixture = { storage: await saveStorage(ben), document, recoveryKey, hasOfflineDraft: true };
  for (const text of [OFFLINE_DRAFT, UNSENT_FILE.caption]) expect(JSON.stringify(fixture.storage.localStorage)).toContain(text);
  expect(JSON.stringify(fixture.storage.databases)).toContain(UNSENT_FILE.name);
  writeFileSync(join(task.directory, 'browser.json'), JSON.stringify(fixture));

  await ada.say(ENCRYPTED.missed);
  await reads(ada, ENCRYPTED.missed);
});

test.runIf(process.env.HUBBUB_RECORD)('record the components', async () => {
  const { url, password, rooms, directory } = JSON.parse(process.env.HUBBUB_RECORD!) as Task;
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const host = await ElementHost.open(browser, url, password);
  onTestFinished(() => host.close());
  const { tab, widget } = host;

  async function leaveUnsent(view: keyof typeof UNSENT, room: string): Promise<void> {
    const texts = UNSENT[view];
    await host.show(view, room);
    await widget.post(texts.stored);
    await widget.act(widget.rows.filter({ hasText: texts.stored }), 'Edit');
    await editField(tab).fill(texts.edit);
    await host.disconnect();
    await widget.post(texts.queued);
    await host.composer.fill(texts.draft);
  }

  await leaveUnsent('live', rooms.stream);
  // The conversation is last, because a later connection would send its outbox.
  await leaveUnsent('conversation', rooms.widget);
  await eventually(() => storedRows(tab, 'hubbub-chat', 'outbox')).toContain(UNSENT.conversation.queued);
  const saved = JSON.stringify(await saveStorage(tab));
  for (const { edit, queued, draft } of Object.values(UNSENT)) for (const text of [edit, queued, draft]) expect(saved).toContain(text);
  writeFileSync(join(directory, 'components.json'), saved);
});
