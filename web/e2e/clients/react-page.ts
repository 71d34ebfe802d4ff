// The components in the React guide, bundled against the packed SDK outside the checkout and served on their own origin.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { build } from 'rolldown';
import { Tab } from '../src/browser';
import { REPOSITORY } from './packages/cache';
import { installNpm } from './packages/npm';

const GUIDE_ADDRESS = "'http://127.0.0.1:8080'";
const HTML =
  '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,"><main></main><script type="module" src="/page.js"></script>';
const ENTRY = `
  import { StrictMode } from 'react';
  import { createRoot } from 'react-dom/client';
  import { Chat } from './chat.jsx';
  import { LiveChat } from './live-chat.jsx';
  const { room, name } = Object.fromEntries(new URLSearchParams(location.search));
  createRoot(document.querySelector('main')).render(<StrictMode>{room ? <Chat room={room} /> : <LiveChat name={name} />}</StrictMode>);`;

type TokenSource = () => string | Promise<string>;

/** The guide's two examples, as written. */
export async function guideExamples(): Promise<{ chat: string; liveChat: string }> {
  const guide = await readFile(join(REPOSITORY, 'docs/integrate/react.md'), 'utf8');
  const [chat, liveChat] = Array.from(guide.matchAll(/```jsx\n(.*?)```/gs), (match) => match[1]!);
  if (!chat?.includes(GUIDE_ADDRESS) || !liveChat?.includes(GUIDE_ADDRESS)) throw new Error(`expected two examples with ${GUIDE_ADDRESS}`);
  return { chat, liveChat };
}

/** Uses React's development build, whose warnings reach `Tab.complaints`. Only the server's address is replaced. */
async function bundle(): Promise<string> {
  const [{ chat, liveChat }, installed] = await Promise.all([guideExamples(), installNpm()]);
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-react-'));
  try {
    await symlink(join(installed, 'node_modules'), join(directory, 'node_modules'));
    for (const [name, source] of Object.entries({ 'main.jsx': ENTRY, 'chat.jsx': chat, 'live-chat.jsx': liveChat })) {
      await writeFile(join(directory, name), source.replace(GUIDE_ADDRESS, "new URLSearchParams(location.search).getAll('node')"));
    }
    const { output } = await build({ cwd: directory, input: 'main.jsx', write: false, output: { codeSplitting: false } });
    return output[0].code;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Start the site first: the nodes need its `url` in `HUBBUB_EDGE_ORIGINS`. */
export class ReactSite {
  private readonly tokenSources = new Map<string, TokenSource>();
  private readonly server: Server = createServer((request, response) => {
    this.route(request).then(
      ([type, body]) => response.writeHead(200, { 'content-type': type }).end(body),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });

  private constructor(private readonly script: string) {}

  static async start(): Promise<ReactSite> {
    const site = new ReactSite(await bundle());
    await once(site.server.listen(0, '127.0.0.1'), 'listening');
    return site;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Opens the quick start's `Chat`. `nodes` are HTTP base URLs; `getToken` serves this page's `/chat-token`. */
  async openChat(browser: Browser, options: { nodes: string[]; room: string; getToken: TokenSource }): Promise<ReactPage> {
    const [tab, session] = [await Tab.open(browser, this.url), randomUUID()];
    this.tokenSources.set(`session=${session}`, options.getToken);
    await tab.context.addCookies([{ name: 'session', value: session, url: this.url }]);
    return this.visit(tab, options.nodes, ['room', options.room]);
  }

  /** Opens `LiveChat` anonymously. `name` is an open room's `external_id`. */
  async openLiveChat(browser: Browser, options: { nodes: string[]; name: string }): Promise<ReactPage> {
    return this.visit(await Tab.open(browser, this.url), options.nodes, ['name', options.name]);
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  private async visit(tab: Tab, nodes: string[], target: [string, string]): Promise<ReactPage> {
    const query = new URLSearchParams([target, ...nodes.map((node) => ['node', node])]);
    await tab.page.goto(`${this.url}/?${query.toString()}`);
    return new ReactPage(tab);
  }

  private async route({ url, headers }: IncomingMessage): Promise<[type: string, body: string]> {
    if (url === '/page.js') return ['text/javascript', this.script];
    if (url !== '/chat-token') return ['text/html', HTML];
    const getToken = this.tokenSources.get(headers.cookie ?? '');
    if (!getToken) throw new Error('this page has no session');
    return ['text/plain', await getToken()];
  }
}

export class ReactPage {
  constructor(readonly tab: Tab) {}

  /** The listed messages, oldest first. */
  rows(): Promise<{ author: string; text: string; status: string }[]> {
    return this.tab.page.getByRole('listitem').evaluateAll((rows) =>
      rows.map((row) => {
        const [author = '', text = '', status = 'sent'] = Array.from(row.children, ({ textContent }) => textContent);
        return { author, text, status };
      }),
    );
  }

  /** The texts of the listed messages that the server has stored. */
  async texts(): Promise<string[]> {
    return (await this.rows()).flatMap(({ text, status }) => (status === 'sent' ? text : []));
  }

  /** Resolves when the form is submitted, without waiting for the server. */
  async send(text: string): Promise<void> {
    await this.tab.page.getByLabel('Message').fill(text);
    await this.tab.page.getByRole('button', { name: 'Send' }).click();
  }

  async loadOlder(): Promise<void> {
    await this.tab.page.getByRole('button', { name: 'Load older' }).click();
  }
}
