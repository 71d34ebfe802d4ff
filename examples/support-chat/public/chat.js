// The chat widget. It gets tokens from the shop and talks to Hubbub directly.

import { Client, liveSpan, marksOf, messageOf } from '@hubbub/sdk';

/** @type {(id: string) => HTMLElement} */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {(client: Client, room: string) => void} */
function render(client, room) {
  const log = client.rooms.all.get(room)?.log;
  if (!log) return;
  const bubbles = (liveSpan(log)?.events ?? []).flatMap((event) => {
    const [message, { edits, deleted }] = [messageOf(event), marksOf(log, event.seq)];
    if (!message || deleted) return [];
    const className = event.user === client.rooms.me ? 'own' : '';
    return Object.assign(document.createElement('p'), { className, dir: 'auto', textContent: edits.at(-1)?.text ?? message.text });
  });
  element('messages').replaceChildren(...bubbles);
  bubbles.at(-1)?.scrollIntoView({ block: 'nearest' });
}

/** @type {(session: { base: string, room: string }) => void} */
function connect({ base, room }) {
  const client = new Client({ base, getToken: async () => (await (await fetch('/chat-session')).json()).token });
  client.on('ready', () => void client.rooms.freshen(room));
  client.rooms.on('change', () => render(client, room));
  client.connection.on('state', (state) => (element('status').textContent = state === 'open' ? '' : 'Connecting…'));
  client.outbox.on('failed', ({ error }) => (element('status').textContent = `Not sent: ${error?.message}`));
  client.outbox.hold(true);
  client.connection.start();

  element('chat').hidden = false;
  element('chat').addEventListener('submit', (event) => {
    event.preventDefault();
    const input = /** @type {HTMLInputElement} */ (element('text'));
    void client.post(room, input.value);
    input.value = '';
  });
}

const response = await fetch('/chat-session');
if (response.ok) connect(await response.json());
else if (response.status === 401) element('login').hidden = false;
else element('status').textContent = 'Support is unavailable. Try again later.';
