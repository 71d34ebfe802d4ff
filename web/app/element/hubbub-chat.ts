// The <hubbub-chat> element: the SDK's components in a shadow root, for pages without a build step. It loads only the view that it shows.

import { eraseUnsent } from '@hubbub/sdk/browser';
import type { CommonProps, Labels, Right } from '@hubbub/sdk/ui';
import type { Source, View } from './view';

const HOST_CSS = ':host { display: block; height: var(--hubbub-height, 576px) } :host([hidden]) { display: none }';
/** The node that served this script, with the path prefix of its proxy. */
const HOME = import.meta.url.replace(/\/[^/?]*(\?.*)?$/, '');
const SCRIPTS = new Map([
  ['live', 'live'],
  ['conversation', 'member'],
  ['inbox', 'member'],
]);
const RETRY_MS_MAX = 30_000;
/** A change to one of these needs a new connection. */
const CONNECTION_ATTRIBUTES = ['url', 'view', 'name', 'room', 'workspace', 'wait', 'token-url', 'viewer-token'];

const styles = new CSSStyleSheet();
styles.replaceSync(HOST_CSS);

/** The keys that went down in the focused field. The page saw any other go down, and must see its release. */
const typedKeys = new Set<string>();

/** A page's shortcuts exempt text fields, but see only the element as the target. Its dialogs still need Escape and Tab. */
function shieldTyping(event: Event): void {
  const { type, target, key, code, repeat } = event as KeyboardEvent;
  if (!(target instanceof HTMLTextAreaElement) || ['Escape', 'Tab'].includes(key)) return;
  if (type === 'keydown' && !repeat) typedKeys.add(code);
  if (type !== 'keyup' || typedKeys.delete(code)) event.stopPropagation();
}

class HubbubChat extends HTMLElement {
  static observedAttributes = [...CONNECTION_ATTRIBUTES, 'heading', 'moderator', 'theme', 'lang', 'hide', 'open-room'];

  readonly #shadow = Object.assign(this.attachShadow({ mode: 'open' }), { adoptedStyleSheets: [styles] });
  #view?: View;
  #labels?: Partial<Labels>;
  /** Identifies the latest `#connect`, so that an earlier one gives up. */
  #attempt = 0;

  constructor() {
    super();
    for (const type of ['keydown', 'keypress', 'keyup', 'paste']) this.#shadow.addEventListener(type, shieldTyping);
    this.#shadow.addEventListener('focusout', () => typedKeys.clear());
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
    this.#view?.unmount();
    this.#view = undefined;
  }

  attributeChangedCallback(name: string, before: string | null, after: string | null): void {
    if (before === after) return;
    if (name === 'viewer-token' && before && after && this.#view?.retry) this.#view.retry();
    else if (CONNECTION_ATTRIBUTES.includes(name)) this.reconnect();
    else this.#render();
  }

  /** Starts again with a new token. Call it when the visitor signs in without a page load. */
  reconnect(): void {
    this.disconnectedCallback();
    if (this.isConnected) this.#connect(this.#attempt).catch(reportError);
  }

  /** Erases the visitor's unsent text from the browser, and reconnects. Call it when they have signed out of your site. */
  async signOut(): Promise<void> {
    this.disconnectedCallback();
    await eraseUnsent();
    this.reconnect();
  }

  async #connect(attempt: number, failures: number = 0): Promise<void> {
    // Several attributes usually change together.
    await Promise.resolve();
    if (attempt !== this.#attempt) return;
    const source = this.#source();
    const script = SCRIPTS.get(source.view);
    if (!script) throw new TypeError('`view` must be live, conversation or inbox');
    // Browsers remember that an import has failed, so a retry needs another URL.
    const url = `${HOME}/hubbub-chat-${script}.js${failures ? `?retry=${Date.now()}` : ''}`;
    const loading = import(/* @vite-ignore */ url) as Promise<{ mount(shadow: ShadowRoot, source: Source): View }>;
    const loaded = await loading.catch(source.onError);
    if (!loaded) {
      await new Promise((resolve) => setTimeout(resolve, Math.min(1_000 * 2 ** failures, RETRY_MS_MAX)));
      return this.#connect(attempt, failures + 1);
    }
    if (attempt !== this.#attempt) return;
    this.#view = loaded.mount(this.#shadow, source);
    this.#render();
  }

  #source(): Source {
    const viewerToken = this.#attribute('viewer-token');
    return {
      url: this.#attribute('url')?.match(/\S+/g) ?? [HOME],
      view: this.#attribute('view') ?? 'live',
      room: this.#attribute('room'),
      name: this.#attribute('name'),
      workspace: this.#attribute('workspace'),
      wait: this.hasAttribute('wait'),
      tokenUrl: this.#attribute('token-url'),
      viewerToken,
      getViewerToken: viewerToken ? () => this.#attribute('viewer-token') ?? viewerToken : undefined,
      onError: (error) => void this.dispatchEvent(new CustomEvent('hubbub-error', { detail: error })),
      onUnread: (count) => void this.dispatchEvent(new CustomEvent('hubbub-unread', { detail: count })),
    };
  }

  #render(): void {
    this.#view?.render({
      title: this.#attribute('heading'),
      openRoom: this.#attribute('open-room'),
      labels: this.#labels,
      locale: this.#attribute('lang'),
      theme: this.#attribute('theme') as CommonProps['theme'],
      hide: this.#attribute('hide')?.split(/\s+/) as Right[] | undefined,
      moderator: this.hasAttribute('moderator'),
    });
  }

  #attribute(name: string): string | undefined {
    return this.getAttribute(name) || undefined;
  }
}

if (!customElements.get('hubbub-chat')) customElements.define('hubbub-chat', HubbubChat);
