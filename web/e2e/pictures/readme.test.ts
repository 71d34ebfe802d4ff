// Writes the README's pictures to docs/pictures, from a three-node cluster under load. `hubbub-bench` must be beside HUBBUB_BIN.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { link, userMenu } from '../src/controls';
import { FileClient } from '../src/files';
import { furnish } from '../src/furnish';
import { Group } from '../src/group';
import { program } from '../src/program';

/** Long enough for the cluster page to have a few samples. */
const LOAD_S = 150;
const scratch = mkdtempSync(join(tmpdir(), 'hubbub-pictures-'));
let group: Group, browser: Browser, tab: Tab;

const save = (page: Page, name: string) =>
  page.screenshot({ path: resolve(import.meta.dirname, `../../../docs/pictures/${name}.png`), animations: 'disabled' });

beforeAll(async () => {
  [group, browser] = await Promise.all([Group.start(3, { HUBBUB_FILES_DIR: join(scratch, 'files') }), openBrowser()]);
});
afterAll(async () => {
  await browser?.close();
  await group?.stop();
  rmSync(scratch, { recursive: true });
});

test('the client', async () => {
  const [url, api] = [group.urls[0]!, new Api(group.urls[0]!)];
  const { ann, room, everybody } = await furnish(api);
  const post = (author: number, body: object) => api.ask<{ seq: number }>('POST', `/v1/rooms/${room}/messages`, everybody[author]!, body);
  const { attachment } = await new FileClient(url, everybody[2]!).upload(room, 'release-notes.md', 'A change.\n'.repeat(400));
  const { seq: root } = await post(2, { text: 'Here is a first draft of the notes.', attachments: [attachment] });
  const replies = [
    'Reads well. Can the upgrade steps come first?',
    'Good idea, moved.',
    'I added the new flag:\n```sh\nimport --dry-run\n```',
  ];
  for (const [index, text] of replies.entries()) await post(index + 1, { text, thread: { root } });
  tab = await Tab.signedIn(browser, url, ann);
  await tab.enter(room);
  await tab.list.getByRole('button', { name: '3 replies' }).click();
  await tab.page.getByText('Good idea, moved.').waitFor();
  await tab.page.mouse.move(0, 0);
  await tab.page.waitForLoadState('networkidle');
  await save(tab.page, 'client');
});

test('the cluster page and a load report', { timeout: 600_000 }, async () => {
  const [key, report] = [join(scratch, 'key'), join(scratch, 'run.html')];
  writeFileSync(key, group.command(0, ['apikey', 'create', 'load', '--scopes', 'users,tokens,rooms,messages,privacy']));
  const words = ['run', 'product', '--node', group.urls.join(), '--api-key-file', key, '--duration', `${LOAD_S}s`, '--html', report];
  await userMenu(tab, 'Administration');
  await link(tab, 'Cluster').click();
  await tab.page.setViewportSize({ width: 1280, height: 930 });
  const ended = once(spawn(join(dirname(program()), 'hubbub-bench'), words, { stdio: 'inherit' }), 'exit');
  await sleep(LOAD_S * 1000);
  await save(tab.page, 'cluster');
  expect(await ended).toEqual([0, null]);
  await tab.page.goto(pathToFileURL(report).href);
  await save(tab.page, 'load-report');
});
