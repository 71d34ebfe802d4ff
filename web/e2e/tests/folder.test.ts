// The Folder tab of the Files panel, together with a synced directory.

import { readFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { FolderClient, runSync, SyncedDirectory } from '../src/folder';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';

let node: HubbubNode, browser: Browser, tab: Tab, remote: FolderClient;

const button = (name: string | RegExp) => tab.page.getByRole('button', { name, exact: true });
const close = () => tab.page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();

async function upload(label: string, text: string) {
  const [chooser] = await Promise.all([tab.page.waitForEvent('filechooser'), button(label).click()]);
  await chooser.setFiles({ name: 'plan.txt', mimeType: 'text/plain', buffer: Buffer.from(text) });
}

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  remote = new FolderClient(node.url, ann, await api.room(ann, 'group', { name: 'Design' }, []));
  tab = await Tab.signedIn(browser, node.url, ann);
  await tab.enter(remote.room);
  await button('Files').click();
  await tab.page.getByRole('tab', { name: 'Folder' }).click();
}, 120_000);
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('a file gets a new version, and the earlier one is downloaded and restored', async () => {
  await upload('Upload', 'first');
  await button(/^plan\.txt/).click();
  await upload('Upload new version', 'second');
  await button('Download version 2').waitFor();
  const [download] = await Promise.all([tab.page.waitForEvent('download'), button('Download version 1').click()]);
  expect([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')]).toEqual(['plan.txt', 'first']);
  await button('Restore version 1').click();
  await button('Download version 3').waitFor();
  expect(await remote.contents()).toEqual({ 'plan.txt': 'first' });
  await picture(tab, 'folder-versions');
  expect(await serious(tab)).toEqual([]);
  await close();
});

test('the shown command and token sync a directory, whose files appear live', async () => {
  await button('Sync').click();
  await tab.page.getByText('Sign in with a token instead').click();
  await tab.page.getByLabel('Current password').fill(remote.person!.password);
  await button('Create token').click();
  await button('Copy token').waitFor();
  const [command, token] = await tab.page.getByRole('dialog').locator('code').allTextContents();
  await picture(tab, 'folder-sync');
  await close();
  const local = new SyncedDirectory(node.directory, remote).write({ 'Drafts/logo.svg': '<svg/>' });
  await runSync([command!.split(' ')[3]!, local.root, '--token-file', node.file('token', token!)]).done();
  expect(local.contents()['plan.txt']).toBe('first');
  await button('Drafts').click();
  await button(/^logo\.svg/).waitFor();
  await button('Parent folder').click();
  await picture(tab, 'folder');
});

test('on a phone, a file is deleted and then removed permanently', async () => {
  await tab.page.setViewportSize({ width: 360, height: 740 });
  await button(/^plan\.txt/).click();
  await button('Delete').click();
  await button('Restore version 3').waitFor();
  await eventually(() => misfits(tab)).toEqual([]);
  await picture(tab, 'folder-phone');
  await close();
  await tab.page.getByRole('switch', { name: 'Show deleted files' }).click();
  await button(/^plan\.txt Deleted/).waitFor();
  expect(await serious(tab)).toEqual([]);
  await button('Remove deleted files').click();
  await button('Remove permanently').click();
  await eventually(() => remote.ask('GET', '')).toMatchObject({ files: [{ path: 'Drafts/logo.svg' }] });
});
