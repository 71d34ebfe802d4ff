// The <hubbub-live-chat> element. It gets tokens from the site and talks to Hubbub directly.

import { RequestError, RoomViewer } from '@hubbub/sdk/viewer';
import { find, LIKE, Rows } from './rows.js';
import { MARKUP, styles } from './template.js';

const MESSAGES_MAX = 150;
/** A screen reader cannot keep up with messages that are closer together. */
const ANNOUNCE_GAP_MS = 2_000;
const count = new Intl.NumberFormat();

/** @type {Record<import('@hubbub/sdk/viewer').ViewerState, string>} */
const STATUS = {
  idle: '',
  connecting: 'Connecting…',
  live: '',
  reconnecting: 'Reconnecting…',
  closed: 'This chat is closed.',
  banned: 'You are banned from this chat.',
  expired: 'Your session has ended. Reload the page.',
  refused: 'The chat is unavailable.',
};

/** @type {(url: string) => Promise<{ token: string, moderator: boolean } | null>} */
async function fetchSession(url) {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} returned ${response.status}`);
  return response.status === 204 ? null : response.json();
}

/** @type {(element: HTMLElement, text: string) => void} */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

class LiveChat extends HTMLElement {
  #root = Object.assign(this.attachShadow({ mode: 'open' }), { innerHTML: MARKUP, adoptedStyleSheets: [styles] });
  #log = find(this.#root, '#log');
  #rows = new Rows(find(this.#root, 'ol'));
  /** @type {RoomViewer | undefined} */
  #viewer;
  /** @type {'' | 'button' | 'scroll'} */
  #pausedBy = '';
  #moderator = false;
  #error = '';
  #scheduled = false;
  #lastMessageAt = 0;

  constructor() {
    super();
    find(this.#root, '#pause').addEventListener('click', () => this.#pause(this.#pausedBy ? '' : 'button'));
    find(this.#root, 'form').addEventListener('submit', (event) => this.#submit(event));
    this.#log.addEventListener('click', ({ target }) => this.#useTool(/** @type {HTMLElement} */ (target)));
    this.#log.addEventListener('scroll', () => {
      const pausedBy = this.#log.scrollTop < -24 ? 'scroll' : '';
      if (this.#pausedBy !== 'button' && this.#pausedBy !== pausedBy) this.#pause(pausedBy);
    });
  }

  async connectedCallback() {
    const tokenUrl = this.getAttribute('token-url');
    // If the site cannot sign the visitor in, they can still read.
    const session = tokenUrl ? await fetchSession(tokenUrl).catch(() => null) : null;
    if (!this.isConnected) return;
    this.#moderator = Boolean(session?.moderator && this.hasAttribute('delete-url'));
    this.#viewer ??= this.#createViewer(tokenUrl ?? '', session?.token);
    this.#viewer.start();
  }

  disconnectedCallback() {
    this.#viewer?.stop();
  }

  /** @type {(tokenUrl: string, firstToken?: string) => RoomViewer} */
  #createViewer(tokenUrl, firstToken) {
    const getToken = async () => {
      const token = firstToken ?? (await fetchSession(tokenUrl))?.token;
      firstToken = undefined;
      if (!token) throw new RequestError('unauthenticated', 'the visitor signed out');
      return token;
    };
    const viewer = new RoomViewer({
      url: this.getAttribute('url')?.match(/\S+/g) ?? [],
      name: this.getAttribute('name') ?? '',
      getToken: firstToken ? getToken : undefined,
      maxMessages: MESSAGES_MAX,
      skipAhead: true,
    });
    viewer.on('change', () => this.#schedule());
    viewer.on('event', (event) => this.#onEvent(event));
    // A paused list would miss the deletions in a gap.
    viewer.on('skipped', () => this.#restart());
    viewer.on('reset', () => this.#restart());
    return viewer;
  }

  /** @param {import('@hubbub/sdk/viewer').Event} event */
  #onEvent({ body, at }) {
    if (typeof body === 'string') return;
    // A paused list can show messages that the viewer no longer keeps.
    if ('delete' in body) this.#rows.remove(body.delete.target);
    if ('room_deleted' in body) this.#restart();
    if (!('message' in body)) return;
    this.#log.ariaLive = at - this.#lastMessageAt < ANNOUNCE_GAP_MS ? 'off' : 'polite';
    this.#lastMessageAt = at;
  }

  #restart() {
    this.#rows.clear();
    this.#pause('');
  }

  /** @param {'' | 'button' | 'scroll'} pausedBy */
  #pause(pausedBy) {
    this.#pausedBy = pausedBy;
    if (!pausedBy) this.#log.scrollTop = 0;
    this.#schedule();
  }

  /** @param {SubmitEvent} event */
  #submit(event) {
    event.preventDefault();
    const input = /** @type {HTMLInputElement} */ (find(this.#root, 'input'));
    const text = input.value;
    input.value = '';
    this.#pause('');
    const sent = this.#viewer?.post(text);
    sent?.catch(() => (input.value ||= text));
    void this.#report('Not sent', sent);
  }

  /** @param {HTMLElement} button */
  #useTool(button) {
    const [tool, seq] = [button.getAttribute('name'), Number(button.closest('li')?.dataset.seq)];
    if (tool === 'like') void this.#report('Not liked', this.#viewer?.react(seq, LIKE, button.ariaPressed !== 'true'));
    if (tool === 'delete') void this.#report('Not deleted', this.#delete(seq));
  }

  /** @param {number} seq */
  async #delete(seq) {
    const response = await fetch(`${this.getAttribute('delete-url')}/${seq}`, { method: 'DELETE' });
    if (!response.ok) throw new Error(`the site returned ${response.status}`);
  }

  /** @type {(failure: string, request?: Promise<unknown>) => Promise<void>} */
  async #report(failure, request) {
    this.#error = '';
    await request?.catch((/** @type {Error} */ error) => (this.#error = `${failure}: ${error.message}`));
    this.#schedule();
  }

  /** However many events arrive, the DOM changes once per frame, and not at all in a hidden tab. */
  #schedule() {
    if (this.#scheduled) return;
    this.#scheduled = true;
    requestAnimationFrame(() => {
      this.#scheduled = false;
      if (this.#viewer) this.#render(this.#viewer);
    });
  }

  /** @param {RoomViewer} viewer */
  #render({ messages, me, access, state, viewers }) {
    const paused = this.#pausedBy !== '';
    const connected = state === 'live' || state === 'reconnecting';
    this.#rows.render(messages, { paused, me, canLike: Boolean(me && access?.react), canDelete: this.#moderator });
    setText(find(this.#root, '#viewers'), connected && viewers > 0 ? `${count.format(viewers)} watching` : '');
    setText(find(this.#root, '#pause'), paused ? 'Resume' : 'Pause');
    setText(find(this.#root, '#status'), STATUS[state] || this.#error || (paused ? 'The chat is paused.' : ''));
    find(this.#root, 'form').hidden = !(connected && me && access?.post);
  }
}

customElements.define('hubbub-live-chat', LiveChat);
