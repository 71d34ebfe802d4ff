// The <hubbub-chat> element on another site's page, for recording and reading back what the components store.

import type { Browser, Locator, WebSocketRoute } from 'playwright-core';
import { Tab } from '../browser';
import { logIn, serve, type Site } from '../identity/http';
import { Widget } from '../live-chat';

/** The texts of each view. Only `stored` reaches the server. Recorded releases depend on them: add, but do not change. */
export const UNSENT = {
  conversation: { stored: 'a stored question', edit: 'half an edit', queued: 'a queued question', draft: 'a draft of a question' },
  live: { stored: 'a stored cheer', edit: 'half a live edit', queued: 'a pending cheer', draft: 'a draft of a cheer' },
};

export const editField = (tab: Tab): Locator => tab.page.getByLabel('Edit message');

/** The browser of the user `wendy`. */
export class ElementHost {
  readonly widget: Widget;
  /** Null while the page is disconnected. */
  private sockets: WebSocketRoute[] | null = null;

  private constructor(
    readonly tab: Tab,
    private readonly site: Site,
  ) {
    this.widget = new Widget(tab);
  }

  /** The node must allow every origin. */
  static async open(browser: Browser, node: string, password: string): Promise<ElementHost> {
    const { access } = await logIn(node, { name: 'wendy', password });
    const site = await serve((request, response) => {
      const [, view, room] = request.url!.split('/');
      const element = `<script type="module" src="${node}/hubbub-chat.js"></script>
        <hubbub-chat view="${view}" room="${room}" token-url="/token"></hubbub-chat>`;
      response.writeHead(200, { 'content-type': 'text/html' });
      response.end(view === 'token' ? access : `<!doctype html><html lang="en"><title>Site</title>${room ? element : ''}`);
    });
    const host = new ElementHost(await Tab.open(browser, site.url), site);
    const { context } = host.tab;
    await host.tab.refuseHttpFallback();
    await context.routeWebSocket(/./, (socket) => (host.sockets ? host.sockets.push(socket, socket.connectToServer()) : socket.close()));
    return host;
  }

  get composer(): Locator {
    return this.tab.page.getByLabel('Message', { exact: true });
  }

  /** Loads a new page, which is connected. */
  async show(view: keyof typeof UNSENT, room: string): Promise<void> {
    // The previous page must not reconnect and send its pending messages.
    await this.tab.page.goto('about:blank');
    this.sockets = [];
    await this.tab.page.goto(`${this.tab.url}/${view}/${room}`);
  }

  async disconnect(): Promise<void> {
    const open = this.sockets ?? [];
    this.sockets = null;
    await Promise.all(open.map((socket) => socket.close()));
  }

  close(): void {
    this.site.close();
  }
}
