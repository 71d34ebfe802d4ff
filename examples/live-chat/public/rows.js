// The message list in the DOM. A row is created once and changed in place. Users' text is only ever assigned to `textContent`.

/** @typedef {import('@hubbub/sdk/viewer').ViewerMessage} Message */
/** @typedef {{ element: HTMLElement, message?: Message }} Row */

export const LIKE = '👍';

const template = document.createElement('template');
template.innerHTML = `<li><bdi class="author"></bdi> <bdi class="text"></bdi> <span class="notes"></span><span class="tools">
  <button type="button" name="like" aria-label="Like">${LIKE}</button><button type="button" name="delete">Delete</button></span></li>`;

/** @type {(parent: ParentNode, selector: string) => HTMLElement} */
export const find = (parent, selector) => /** @type {HTMLElement} */ (parent.querySelector(selector));

export class Rows {
  /** @type {Map<number, Row>} */
  #rows = new Map();
  #list;

  /** @param {HTMLElement} list */
  constructor(list) {
    this.#list = list;
  }

  /**
   * While `paused`, rows are updated but none is added or evicted.
   * @param {readonly Message[]} messages
   * @param {{ paused: boolean, me: string | null, canLike: boolean, canDelete: boolean }} view
   */
  render(messages, { paused, me, canLike, canDelete }) {
    if (!paused) {
      const kept = new Set(messages.map(({ seq }) => seq));
      for (const seq of this.#rows.keys()) if (!kept.has(seq)) this.remove(seq);
    }
    for (const message of messages) {
      const row = this.#rows.get(message.seq) ?? (paused ? null : this.#append(message, canLike, canDelete));
      if (row && row.message !== message) update(row, message, me);
    }
  }

  /** @param {number} seq */
  remove(seq) {
    const element = this.#rows.get(seq)?.element;
    // Keyboard focus would otherwise fall back to the top of the page.
    if (element?.matches(':focus-within')) this.#list.parentElement?.focus();
    element?.remove();
    this.#rows.delete(seq);
  }

  clear() {
    for (const seq of this.#rows.keys()) this.remove(seq);
  }

  /** @type {(message: Message, canLike: boolean, canDelete: boolean) => Row} */
  #append({ seq, user }, canLike, canDelete) {
    const element = /** @type {HTMLElement} */ (find(template.content, 'li').cloneNode(true));
    element.dataset.seq = String(seq);
    element.style.setProperty('--hue', String(parseInt(user.slice(-4), 16) % 360));
    if (!canLike) find(element, '[name=like]').remove();
    if (!canDelete) find(element, '[name=delete]').remove();
    const row = { element };
    this.#list.append(element);
    this.#rows.set(seq, row);
    return row;
  }
}

/** @type {(row: Row, message: Message, me: string | null) => void} */
function update(row, message, me) {
  const { author, text, edited, reactions } = (row.message = message);
  const notes = reactions.slice(0, 5).map(({ emoji, users }) => `${emoji}\u00a0${users.length}`);
  find(row.element, '.author').textContent = author || '…';
  find(row.element, '.text').textContent = text;
  find(row.element, '.notes').textContent = [...(edited ? ['(edited)'] : []), ...notes].join(' ');
  const liked = reactions.some(({ emoji, users }) => emoji === LIKE && me !== null && users.includes(me));
  row.element.querySelector('[name=like]')?.setAttribute('aria-pressed', String(liked));
}
