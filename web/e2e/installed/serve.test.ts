// A release binary, started with a plain `hubbub serve` in an empty directory. Only the ports are set.

import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, PASSWORD, setUp, signUp, takeLink } from '../src/controls';
import { program } from '../src/program';
import { setupCodeIn } from '../src/setup-link';

const cwd = mkdtempSync(join(tmpdir(), 'hubbub-installed-'));
let server: ChildProcess, exited: Promise<unknown>, browser: Browser, url: string;
let log = '';

beforeAll(async () => {
  server = spawn(program(), ['serve'], { cwd, env: { HUBBUB_LISTEN_HTTP: '127.0.0.1:0', HUBBUB_LISTEN_ADMIN: '127.0.0.1:0' } });
  exited = once(server, 'exit');
  url = await new Promise((resolve, reject) => {
    server.on('exit', () => reject(new Error(log)));
    server.stderr!.on('data', (chunk) => {
      const printed = /"(http:\/\/[\d.:]+)"/.exec((log += chunk));
      if (printed) resolve(printed[1]!);
    });
  });
  browser = await openBrowser([], { serviceWorkers: true });
});
afterAll(async () => {
  await browser?.close();
  server.kill();
  await exited;
  rmSync(cwd, { recursive: true });
});

test('the client is served compressed and cacheable', async () => {
  const script = /<script[^>]* src="([^"]+)"/.exec(await (await fetch(url)).text())![1]!;
  for (const encoding of ['br', 'gzip']) {
    const { headers } = await fetch(new URL(script, url), { method: 'HEAD', headers: { 'accept-encoding': encoding, origin: url } });
    expect(headers.get('content-encoding')).toBe(encoding);
    expect(headers.get('vary')).toContain('accept-encoding');
    expect(headers.get('cache-control')).toContain('immutable');
  }
});

test('two browsers sign up and chat', async () => {
  const [ann, ben] = [await Tab.open(browser, url), await Tab.open(browser, url)];
  await setUp(ann, 'invite', setupCodeIn(log));
  await button(ann, 'Invite people').click();
  await button(ann, 'Create link').click();
  await ben.page.goto(await takeLink(ann));
  await signUp(ben, 'Ben', 'ben');
  await ben.say('Hello Ann');
  await ann.message('Hello Ann').waitFor();
  await ann.say('Hello Ben');
  await eventually(() => ben.texts).toEqual(['Hello Ann', 'Hello Ben']);
});

test('an imported conversation can be read', { timeout: 300_000 }, async () => {
  const sample = join(cwd, 'sample.jsonl.gz');
  writeFileSync(sample, gzipSync('{"ts":"2020-01-01T09:00:00","user":"Fred","text":"Good morning"}\n'));
  const file = process.env.HUBBUB_CONVERSATION ?? sample;
  const first = JSON.parse(gunzipSync(readFileSync(file)).toString().split('\n', 1)[0]!) as { user: string; text: string };
  execFileSync(program(), ['import', file, '--room', 'archive'], { cwd });
  execFileSync(program(), ['user', 'password', first.user, '--password-stdin'], { cwd, input: PASSWORD });
  const tab = await Tab.signedIn(browser, url, { name: first.user, display: first.user, password: PASSWORD, id: '', access: '' });
  await eventually(async () => (await tab.texts).length).toBeGreaterThan(0);
  if (file === sample) expect(await tab.texts).toEqual([first.text]);
});
