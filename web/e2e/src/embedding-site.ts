// A node, a browser and a site of another origin that embeds <hubbub-chat>.

import type { BatchResults } from '@hubbub/sdk';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import { afterAll, beforeAll } from 'vitest';
import { Backend } from './backend';
import { openBrowser, Tab } from './browser';
import { type EchoSite, startEchoSite } from './echo-site';
import { Widget } from './live-chat';

export let backend: Backend;
let browser: Browser;
let site: EchoSite;
let origin: string;

export const echo = (body: string): string => `${origin}/?${new URLSearchParams({ body }).toString()}`;

/** Call it once at the top of a test file. */
export function startEmbeddingSite(): void {
  beforeAll(async () => {
    site = await startEchoSite(() => backend.node.url);
    origin = site.origin;
    [backend, browser] = await Promise.all([Backend.start({ HUBBUB_EDGE_ORIGINS: origin }), openBrowser()]);
  });
  afterAll(async () => {
    await Promise.all([browser.close(), backend.stop()]);
    site.close();
  });
}

export async function open(attributes: string, user?: string, options?: BrowserContextOptions): Promise<Widget> {
  const signIn = user ? `token-url="${echo((await backend.server.issueToken(user)).access)}"` : '';
  const tab = await Tab.open(browser, origin, options);
  await tab.page.goto(
    echo(`<!doctype html><html lang="en"><title>Chat</title>
      <script type="module" src="${backend.node.url}/hubbub-chat.js"></script>
      <hubbub-chat ${attributes} ${signIn}></hubbub-chat>`),
  );
  return new Widget(tab);
}

interface Ticket {
  room: string;
  ada: string;
  sam: string;
  /** Posts as Sam. */
  post: (...texts: string[]) => Promise<BatchResults>;
  chat: Widget;
}

/** A room that Sam owns, with Ada's view of it. */
export async function ticket(name: string, ...others: string[]): Promise<Ticket> {
  const { server } = backend;
  const { id: ada } = await server.upsertUser({ external_id: `${name}/ada`, display: 'Ada' });
  const { id: sam } = await server.upsertUser({ external_id: `${name}/sam`, display: 'Sam' });
  const { id: room } = await server.ensureRoom({ external_id: name, settings: { name }, owner: sam, members: [ada, ...others] });
  const post = (...texts: string[]): Promise<BatchResults> => server.postBatch(texts.map((text) => ({ room, user: sam, text })));
  return { room, ada, sam, post, chat: await open(`view="conversation" room="${room}"`, ada) };
}

export const attentionReport = ({ tab }: Widget, active: boolean): Promise<unknown> =>
  active
    ? tab.nextActiveReport()
    : tab.page.waitForResponse((response) => response.ok() && response.request().postData() === JSON.stringify({ active }));
