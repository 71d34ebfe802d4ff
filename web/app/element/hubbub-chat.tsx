// The <hubbub-chat> element: the SDK's components in a shadow root, for pages without a build step.

import { Client } from '@hubbub/sdk';
import { HubbubProvider } from '@hubbub/sdk/react';
import { Conversation, Inbox, LiveChat, type CommonProps, type Labels, type Right } from '@hubbub/sdk/ui';
import css from '@hubbub/sdk/ui.css?inline';
import { RoomViewer } from '@hubbub/sdk/viewer';
import type { ReactElement } from 'react';
import { createRoot, type Root } from 'react-dom/client';
import { fetchToken, optionalSignIn, type TokenSource } from './token';

const HOST_CSS =
  ':host { display: block; height: var(--hubbub-height, 36rem) } :host([hidden]) { display: none } div.hubbub { height: 100% }';
const MESSAGES_MAX = 150;
/** A change to one of these needs a new connection. */
const CONNECTION_ATTRIBUTES = ['url', 'view', 'name', 'room', 'token-url', 'viewer-token'];

const styles = new CSSStyleSheet();
styles.replaceSync(css + HOST_CSS);

class HubbubChat extends HTMLElement {
  static observedAttributes = [...CONNECTION_ATTRIBUTES, 'heading', 'moderator', 'theme', 'lang', 'hide'];

  readonly #shadow = Object.assign(this.attachShadow({ mode: 'open' }), { adoptedStyleSheets: [styles] });
  #root?: Root;
  #source?: Client | RoomViewer;
  #labels?: Partial<Labels>;
  /** Identifies the latest `#connect`, so that an earlier one gives up. */
  #attempt = 0;

  constructor() {
    super();
    // A page can set the property before this script has loaded, which would hide the accessor.
    if (Object.hasOwn(this, 'labels')) {
      this.#labels = this.labels;
      Reflect.deleteProperty(this, 'labels');
    }
  }

  get labels(): Partial<Labels> | undefined {
    return this.#labels;
  }

  set labels(labels: Partial<Labels> | undefined) {
    this.#labels = labels;
    this.#render();
  }

  connectedCallback(): void {
    this.reconnect();
  }

  disconnectedCallback(): void {
    this.#attempt++;
    this.#root?.unmount();
    this.#root = this.#source = undefined;
  }

  attributeChangedCallback(name: string, before: string | null, after: string | null): void {
    if (before === after) return;
    if (CONNECTION_ATTRIBUTES.includes(name)) this.reconnect();
    else this.#render();
  }

  /** Starts again with a new token. Call it when the visitor signs in or out without a page load. */
  reconnect(): void {
    this.disconnectedCallback();
    if (this.isConnected) this.#connect(this.#attempt).catch(reportError);
  }

  async #connect(attempt: number): Promise<void> {
    // Several attributes usually change together.
    await Promise.resolve();
    if (attempt !== this.#attempt) return;
    const tokenUrl = this.#attribute('token-url');
    const isLive = (this.#attribute('view') ?? 'live') === 'live';
    let getToken: TokenSource | undefined;
    if (tokenUrl) getToken = isLive ? await optionalSignIn(tokenUrl) : () => fetchToken(tokenUrl);
    if (attempt !== this.#attempt) return;
    const source = this.#createSource(getToken);
    const events: { on(name: 'error', listener: (error: Error) => void): unknown } = source;
    events.on('error', (error) => this.dispatchEvent(new CustomEvent('hubbub-error', { detail: error })));
    this.#source = source;
    this.#root = createRoot(this.#shadow);
    this.#render();
  }

  #createSource(getToken?: TokenSource): Client | RoomViewer {
    // The node that served this script, with the path prefix of its proxy.
    const url = this.#attribute('url')?.match(/\S+/g) ?? [import.meta.url.replace(/\/[^/?]*(\?.*)?$/, '')];
    const [view = 'live', room, name, token] = ['view', 'room', 'name', 'viewer-token'].map((each) => this.#attribute(each));
    if (view === 'live') {
      if (!room && !name) throw new TypeError('<hubbub-chat> needs a `name` or a `room`');
      return new RoomViewer({ url, room, name, token, getToken, maxMessages: MESSAGES_MAX, skipAhead: true });
    }
    if (view !== 'conversation' && view !== 'inbox') throw new TypeError('`view` must be live, conversation or inbox');
    if (!getToken) throw new TypeError(`<hubbub-chat view="${view}"> needs a \`token-url\``);
    if (view === 'conversation' && !room) throw new TypeError('<hubbub-chat view="conversation"> needs a `room`');
    return new Client({ base: url, getToken });
  }

  #render(): void {
    if (this.#source) this.#root?.render(this.#view(this.#source));
  }

  #view(source: Client | RoomViewer): ReactElement {
    const props = {
      title: this.#attribute('heading'),
      labels: this.#labels,
      locale: this.#attribute('lang'),
      theme: this.#attribute('theme') as CommonProps['theme'],
      hide: this.#attribute('hide')?.split(/\s+/) as Right[] | undefined,
    };
    if (source instanceof RoomViewer) return <LiveChat viewer={source} moderator={this.hasAttribute('moderator')} {...props} />;
    const room = this.#attribute('view') === 'conversation' && this.#attribute('room');
    return <HubbubProvider client={source}>{room ? <Conversation room={room} {...props} /> : <Inbox {...props} />}</HubbubProvider>;
  }

  #attribute(name: string): string | undefined {
    return this.getAttribute(name) || undefined;
  }
}

if (!customElements.get('hubbub-chat')) customElements.define('hubbub-chat', HubbubChat);
