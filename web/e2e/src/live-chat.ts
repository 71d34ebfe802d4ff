// The live chat example, run outside the checkout with the packed SDK, and the <hubbub-chat> element in a browser.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Locator } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { Tab } from './browser';
import { freePort } from './node';

export const MODERATOR_PASSWORD = 'the moderator password';
export const WEB_MODULES = resolve(import.meta.dirname, '../../node_modules');
const repository = resolve(import.meta.dirname, '../../..');

export class LiveChatSite {
  private constructor(
    readonly directory: string,
    readonly url: string,
  ) {}

  /** Unpacks the packages and links the one dependency that their entry points load, which is faster than `npm install`. */
  static async install(): Promise<LiveChatSite> {
    const site = new LiveChatSite(mkdtempSync(join(tmpdir(), 'hubbub-live-chat-')), `http://127.0.0.1:${await freePort()}`);
    const filter = (path: string) => !/(node_modules|-lock\.json)$/.test(path);
    cpSync(join(repository, 'examples/live-chat'), site.directory, { recursive: true, filter });
    const { stdout } = await site.run(process.execPath, join(repository, 'web/sdk/pack.mjs'), site.directory);
    for (const archive of stdout.trim().split('\n')) {
      const target = join(site.directory, 'node_modules/@hubbub', basename(archive).split('-')[1]!);
      mkdirSync(target, { recursive: true });
      await site.run('tar', '-xzf', archive, '-C', target, '--strip-components=1');
    }
    symlinkSync(join(WEB_MODULES, 'ws'), join(site.directory, 'node_modules/ws'));
    return site;
  }

  run(program: string, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
    return promisify(execFile)(program, args, { cwd: this.directory });
  }

  /** Runs the backend until the test ends. */
  async start(nodes: string[], apiKey: string, room: string): Promise<void> {
    const chat = { CHAT_URL: nodes.join(' '), CHAT_API_KEY: apiKey, CHAT_ROOM: room };
    const env = { ...process.env, ...chat, PORT: new URL(this.url).port, MODERATOR_PASSWORD };
    const child = spawn(process.execPath, ['server.js'], { cwd: this.directory, env, stdio: ['ignore', 'pipe', 'inherit'] });
    const exited = once(child, 'exit');
    onTestFinished(async () => {
      child.kill();
      await exited;
    });
    await Promise.race([once(child.stdout, 'data'), exited]);
    if (child.exitCode !== null) throw new Error(`the example exited with ${child.exitCode}`);
  }

  /** Without a name, the visitor stays anonymous. */
  async visit(browser: Browser, name?: string, password: string = ''): Promise<Widget> {
    const tab = await Tab.open(browser, this.url);
    if (name) await tab.context.request.post(`${this.url}/login`, { form: { name, password } });
    await tab.page.goto(this.url);
    return new Widget(tab);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

export class Widget {
  constructor(readonly tab: Tab) {}

  get rows(): Locator {
    return this.tab.list.getByRole('article');
  }

  get status(): Locator {
    return this.tab.page.getByRole('status');
  }

  row(seq: number): Locator {
    return this.tab.list.locator(`[data-seq="${seq}"]`);
  }

  button(name: string): Locator {
    return this.tab.page.getByRole('button', { name, exact: true });
  }

  texts(): Promise<string[]> {
    return this.tab.list.locator('.hubbub-text').allTextContents();
  }

  seqs(): Promise<number[]> {
    return this.tab.list.evaluate((log) => Array.from(log.querySelectorAll('article'), (row) => Number(row.dataset.seq)));
  }

  /** Opens a message's actions, and presses these buttons in turn. */
  async act(row: Locator, ...buttons: string[]): Promise<void> {
    for (const name of ['Message actions', ...buttons]) await row.getByRole('button', { name, exact: true }).click();
  }

  async post(text: string): Promise<void> {
    await this.tab.page.getByLabel('Message', { exact: true }).fill(text);
    await this.button('Send').click();
  }
}
