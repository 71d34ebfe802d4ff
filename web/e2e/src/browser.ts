// Chromium, and a person in it: a context of their own, signed in through the form, every complaint of the page kept.

import type { Browser, BrowserContext, BrowserContextOptions, Locator, Page, Request } from 'playwright-core';
import { expect, onTestFailed } from 'vitest';
import { WAIT_MS } from '../../deadlines';
import type { Person } from './api';

const PROGRAMS = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];
const WORKER_BLOCKED = 'Service Worker registration blocked by Playwright';
const withWorkers = new WeakSet<Browser>();

/**
 * Prefers the headless shell, which draws no browser window and is much faster. Notifications need the `full` browser.
 *
 * Its tabs install the service worker only with `serviceWorkers`, which tests of outages, offline use and push need.
 * Filling the worker's cache in every new tab takes a third of a typical test's CPU time.
 */
export async function openBrowser(args: string[] = [], { full = false, serviceWorkers = false }: { full?: boolean; serviceWorkers?: boolean } = {}): Promise<Browser> {
  const { existsSync } = await import('node:fs');
  const program = process.env.CHROMIUM ?? PROGRAMS.find((path) => existsSync(path));
  if (!program) throw new Error('Chromium is missing: install it, or say where it is in CHROMIUM');
  const shell = `${program}-headless-shell`;
  // Loading Playwright takes most of a second, and API tests import this file only for `eventually`.
  const { chromium } = await import('playwright-core');
  const browser = await chromium.launch({ executablePath: !full && existsSync(shell) ? shell : program, args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu', '--disable-software-rasterizer', ...args] });
  if (serviceWorkers) withWorkers.add(browser);
  return browser;
}

export class Tab {
  /** What the page complained of, and whom it asked besides its own node. */
  readonly complaints: string[] = [];
  readonly strangers: string[] = [];
  private readonly awaitingAttention: (() => void)[] = [];

  private constructor(readonly context: BrowserContext, readonly page: Page, readonly url: string) {
    context.setDefaultTimeout(WAIT_MS);
    page.on('console', (message) => { if ((message.type() === 'error' || message.type() === 'warning') && message.text() !== WORKER_BLOCKED) this.complaints.push(message.text()); });
    page.on('pageerror', (error) => this.complaints.push(String(error)));
    page.on('websocket', (socket) => {
      let reportId: string | undefined;
      socket.on('framesent', ({ payload }) => { if (payload.includes('"service":"attention"')) reportId = /"id":(\d+)/.exec(String(payload))?.[1]; });
      socket.on('framereceived', ({ payload }) => { if (payload.includes(`{"rpc":{"id":${reportId},`)) for (const resolve of this.awaitingAttention.splice(0)) resolve(); });
    });
    if (process.env.FRAMES) {
      page.on('websocket', (socket) => {
        socket.on('framesent', ({ payload }) => console.log(new Date().toISOString().slice(17), '>>', String(payload).slice(0, 300)));
        socket.on('framereceived', ({ payload }) => console.log(new Date().toISOString().slice(17), '<<', String(payload).slice(0, 300)));
      });
    }
    context.on('request', (request) => { if (!request.url().startsWith(url) && !/^(data|blob):/.test(request.url())) this.strangers.push(request.url()); });
  }

  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Tab> {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: 'en-GB', serviceWorkers: withWorkers.has(browser) ? 'allow' : 'block', ...options });
    return new Tab(context, await context.newPage(), url);
  }

  /** If the running test fails, prints the page's complaints and the outcome of each request made after this call. */
  reportOnFailure(): void {
    const outcomes = new Map<Request, string>();
    this.page.on('request', (request) => outcomes.set(request, 'no response'));
    this.page.on('response', (response) => outcomes.set(response.request(), `${response.status()}, body incomplete`));
    this.page.on('requestfinished', (request) => outcomes.set(request, outcomes.get(request)?.split(',')[0] ?? 'finished'));
    this.page.on('requestfailed', (request) => outcomes.set(request, request.failure()?.errorText ?? 'failed'));
    onTestFailed(() => {
      const requests = [...outcomes].map(([request, outcome]) => `${request.method()} ${request.url()}: ${outcome}`);
      console.error([`Page: ${this.page.url()}`, 'Complaints:', ...this.complaints, 'Requests:', ...requests].join('\n'));
    });
  }

  /** For a test that simulates an outage by cutting WebSockets, which the client would otherwise get around. */
  async refuseHttpFallback(): Promise<void> {
    await this.context.route(/\/v1\/stream\?/, (route) => route.abort());
  }

  /** Resolves when the node next accepts a report, over the page's socket, that the chat is in use. */
  nextActiveReport(): Promise<void> {
    return new Promise((resolve) => this.awaitingAttention.push(resolve));
  }

  /** Another page of the same browser. */
  beside(page: Page): Tab {
    return new Tab(this.context, page, this.url);
  }

  static async signedIn(browser: Browser, url: string, person: Person, options: BrowserContextOptions = {}): Promise<Tab> {
    const tab = await Tab.open(browser, url, options);
    await tab.signIn(person);
    return tab;
  }

  async signIn(person: Person, path: string = '/'): Promise<void> {
    const { page } = this;
    await page.goto(this.url + path);
    // In no language: pages are looked at in several.
    await page.locator('input[name="name"]').fill(person.name);
    await page.locator('input[name="password"]').fill(person.password);
    await page.locator('button[type="submit"]').click();
    await page.locator('nav').first().waitFor({ state: 'attached' });
  }

  async enter(room: string): Promise<void> {
    await this.page.locator(`[data-room="${room}"]`).click();
    await this.page.locator(`[data-room="${room}"][aria-current="page"]`).waitFor({ state: 'attached' });
    await this.composer.waitFor();
  }

  get composer(): Locator { return this.page.locator('textarea'); }
  get list(): Locator { return this.page.getByRole('log'); }
  message(text: string): Locator { return this.list.locator('article').filter({ hasText: text }); }
  get texts(): Promise<string[]> { return this.list.locator('article .markdown').allInnerTexts(); }

  async say(text: string): Promise<void> {
    await this.composer.fill(text);
    if ((await this.composer.getAttribute('enterkeyhint')) === 'send') await this.composer.press('Enter');
    else await this.composer.press('Control+Enter');
  }

  /** The tools that show over a message under the mouse. */
  async tool(text: string, name: string): Promise<void> {
    const row = this.message(text).last();
    await row.hover();
    await row.getByRole('toolbar').getByRole('button', { name, exact: true }).click();
  }

  async menu(text: string, name: string): Promise<void> {
    await this.tool(text, 'More');
    await this.page.getByRole('dialog', { name: 'Message' }).getByRole('button', { name, exact: true }).click();
  }

  async close(): Promise<void> {
    await this.context.close();
  }
}

/** The URL of a request, or the paths of a batch. */
export const pathsOf = (request: Request): string => (request.url().endsWith('/v1/batch') ? request.postData()! : request.url());

/** Looks again until it holds. The only way these tests wait. */
export const eventually = <T>(look: () => Promise<T> | T, timeout = WAIT_MS) => expect.poll(look, { timeout, interval: 50 });
