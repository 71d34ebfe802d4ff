// This build's client and components open what a release stored in the browser. The tests of one release build on each other.

import { readFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, sees } from '../src/controls';
import type { HubbubNode } from '../src/node';
import { editField, ElementHost, UNSENT } from '../src/release/components';
import { LEVEL_3_RELEASES, LEVEL_4_RELEASES, PASSWORD, RELEASES, startOn, unpacked, type Manifest } from '../src/release/fixture';
import * as scenario from '../src/release/scenario';
import { restoreStorage, storedRows, type SavedStorage } from '../src/release/storage';

const { CACHED, DRAFT, ENCRYPTED, ENCRYPTED_FILE, OFFLINE_DRAFT, QUEUED, SAVED_DOCUMENT, UNSAVED_EDIT, UNSENT_FILE, editor, reads } =
  scenario;

describe.each(RELEASES)('the browser storage of %s', (release) => {
  let node: HubbubNode, manifest: Manifest, browser: Browser, fixture: scenario.BrowserFixture, ben: Tab;
  let isOnline = false;

  beforeAll(async () => {
    [[node, manifest], browser] = await Promise.all([startOn(release, 'embedded'), openBrowser()]);
    fixture = unpacked<scenario.BrowserFixture>(node, 'browser.json');
    ben = await Tab.open(browser, node.url, { serviceWorkers: 'block' });
    await ben.context.routeWebSocket(/./, (socket) => (isOnline ? socket.connectToServer() : socket.close()));
    await ben.context.route('**/v1/**', (route) => {
      // The room keys must come from the key store, and not from the backup on the server.
      const readsBackup = route.request().method() === 'GET' && /\/keys\/backup\/.+\/entries/.test(route.request().url());
      if (!isOnline) return route.abort();
      return readsBackup ? route.fulfill({ json: { entries: [], more: false } }) : route.continue();
    });
    await restoreStorage(ben, fixture.storage);
  });
  afterAll(async () => {
    await browser?.close();
    await node?.stop();
  });

  test('cached messages, the outbox and drafts show without the server', async () => {
    await ben.page.goto(`${node.url}/r/${manifest.rooms.cached}`);
    await reads(ben, CACHED);
    await ben.message(QUEUED).waitFor();
    if (fixture.hasOfflineDraft) await eventually(() => ben.composer.inputValue()).toBe(OFFLINE_DRAFT);
    await ben.enter(manifest.rooms.group);
    await reads(ben, 'a typo');
    expect(await ben.composer.inputValue()).toBe(DRAFT);
  });

  test('the user is still signed in with their status, and the outbox is delivered once', async () => {
    isOnline = true;
    await ben.page.goto(`${node.url}/r/${manifest.rooms.cached}`);
    await reads(ben, QUEUED);
    await eventually(() => ben.texts).toEqual([CACHED, QUEUED]);
    await button(ben, 'Profile and settings').click();
    await ben.page.getByRole('radio', { name: 'Do not disturb', checked: true }).waitFor();
    await ben.page.keyboard.press('Escape');
  });

  if (LEVEL_4_RELEASES.includes(release)) {
    test('a message with an unsent file is delivered once', async () => {
      await ben.enter(manifest.rooms.uploads);
      await reads(ben, UNSENT_FILE.caption);
      const link = ben.page.getByRole('link', { name: `Download ${UNSENT_FILE.name}` });
      const [download] = await Promise.all([ben.page.waitForEvent('download'), link.click()]);
      expect(readFileSync(await download.path(), 'utf8')).toBe(UNSENT_FILE.content);
      await eventually(() => storedRows(ben, 'hubbub-uploads', 'contents')).toBe('[]');
      expect(await ben.texts).toEqual([UNSENT_FILE.caption]);
    });
  }

  test('the key store decrypts the history and its file, and encrypts a new message', async () => {
    await ben.enter(manifest.rooms.secret);
    for (const text of Object.values(ENCRYPTED)) await reads(ben, text);
    const [download] = await Promise.all([ben.page.waitForEvent('download'), button(ben, `Download ${ENCRYPTED_FILE.name}`).click()]);
    expect(readFileSync(await download.path(), 'utf8')).toBe(ENCRYPTED_FILE.content);
    await ben.say('after the upgrade');
    await reads(ben, 'after the upgrade');
    expect(await button(ben, 'Verify this device').count()).toBe(0);
  });

  test('unsaved document changes are merged and saved', async () => {
    await ben.page.goto(`${node.url}/r/${manifest.rooms.cached}/documents/${fixture.document}`);
    await eventually(() => editor(ben).innerText()).toBe(SAVED_DOCUMENT + UNSAVED_EDIT);
    await eventually(() => storedRows(ben, 'hubbub-documents', 'unsaved')).toBe('[]');
  });

  test('the recovery key restores the history on a new device', async () => {
    await ben.close();
    const person = { name: 'ben', password: PASSWORD, display: '', id: manifest.users.ben, access: '' };
    const phone = await Tab.signedIn(browser, node.url, person, { serviceWorkers: 'block' });
    await phone.enter(manifest.rooms.secret);
    await button(phone, 'Verify this device').click();
    await field(phone, 'Recovery key').fill(fixture.recoveryKey);
    await confirm(phone, 'Restore messages');
    await sees(phone, 'your keys are backed up');
    await confirm(phone, 'Close');
    for (const text of Object.values(ENCRYPTED)) await reads(phone, text);
  });
});

describe.each(LEVEL_3_RELEASES)("the components' storage of %s", (release) => {
  let node: HubbubNode, manifest: Manifest, browser: Browser, host: ElementHost;

  beforeAll(async () => {
    [[node, manifest], browser] = await Promise.all([startOn(release, 'embedded', { HUBBUB_EDGE_ORIGINS: '*' }), openBrowser()]);
    host = await ElementHost.open(browser, node.url, PASSWORD);
    await restoreStorage(host.tab, unpacked<SavedStorage>(node, 'components.json'));
  });
  afterAll(async () => {
    host?.close();
    await browser?.close();
    await node?.stop();
  });

  async function resumedEdit(): Promise<string> {
    await host.widget.act(host.widget.rows.first(), 'Edit');
    return editField(host.tab).inputValue();
  }

  test('a conversation delivers its outbox once, and has its draft and its edit', async () => {
    const { stored, edit, queued, draft } = UNSENT.conversation;
    await host.show('conversation', manifest.rooms.widget);
    await eventually(() => storedRows(host.tab, 'hubbub-chat', 'outbox')).toBe('[]');
    await eventually(() => host.widget.texts()).toEqual([stored, queued]);
    await eventually(() => host.composer.inputValue()).toBe(draft);
    expect(await resumedEdit()).toBe(edit);
  });

  test('a live chat has its pending message and its draft in the field, and its edit', async () => {
    const { stored, edit, queued, draft } = UNSENT.live;
    await host.show('live', manifest.rooms.stream);
    await eventually(() => host.widget.texts()).toEqual([stored]);
    await eventually(() => host.composer.inputValue()).toBe(`${queued}\n${draft}`);
    expect(await resumedEdit()).toBe(edit);
  });
});
