// The conformance driver of the TypeScript SDK. It runs beside an installed `@hubbub/sdk`; see docs/integrate/conformance.md.

import { Client, RequestError, watchSignal } from '@hubbub/sdk';
import { RoomViewer } from '@hubbub/sdk/viewer';

/** The error codes behind the final states of a `RoomViewer`. */
const VIEWER_ERRORS = { closed: 'not_found', banned: 'forbidden', expired: 'unauthenticated', refused: 'bad_request' };

const CHANGES = ['edit', 'edit_custom', 'delete', 'react'];

const write = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
const fieldsOf = ({ seq, user, text, at, custom, imported, silent }) => ({ seq, user, text, at, custom, imported, silent });
const detailsOf = ({ edited = false, reactions = [] }) => ({
  edited,
  reactions: Object.fromEntries(reactions.map(({ emoji, users }) => [emoji, users])),
  counts: Object.fromEntries(reactions.map(({ emoji, count }) => [emoji, count])),
});

async function fetchToken(url) {
  const response = await fetch(url);
  if (response.status !== 200) throw new Error(`the token route answered ${response.status}`);
  return response.text();
}

/** One client of the driver protocol. Each method is a command. */
class Session {
  #name;
  #urls = [];
  #hasChanges = false;
  /** Null for an anonymous session. */
  #client = null;
  #viewers = new Map();
  #ordinals = new Map();

  constructor(name) {
    this.#name = name;
  }

  async start({ urls, name, password, token_url, changes = false, positions }) {
    this.#urls = urls;
    this.#hasChanges = changes;
    if (!name && !token_url) return {};
    const client = (this.#client = new Client({ base: urls, positions, getToken: token_url && (() => fetchToken(token_url)) }));
    const typists = new Map();
    client.on('message', (message) => this.#onMessage(message));
    client.on('signal', (signal) => this.#emit('signal', signal));
    watchSignal(client, 'app.test', (signal) => this.#emit('signal', { ...signal, user: null }));
    client.on('error', ({ code }) => this.#emit('refused', { code }));
    client.rooms.on('removed', (room) => this.#emit('removed', { room }));
    if (changes) client.rooms.on('event', (event) => this.#onChange(event));
    client.on('said', ({ typing, read }) => {
      for (const { user, seq } of read?.marks ?? []) {
        if (user !== client.ready.user && seq > 0) this.#emit('read', { room: read.room, user, seq });
      }
      if (!typing) return;
      const { room, users } = typing;
      for (const user of new Set([...users, ...(typists.get(room) ?? [])])) this.#emit('typing', { room, user, on: users.includes(user) });
      typists.set(room, users);
    });
    client.connection.on('stopped', (why) => this.#emit('closed', { code: why === 'revoked' ? 'login_revoked' : why }));
    if (name) await client.auth.logIn(name, password);
    const ready = new Promise((resolve, reject) => {
      let lastError;
      client.on('ready', resolve);
      client.on('error', (error) => (lastError = error));
      client.connection.on('stopped', (why) => reject(lastError ?? new RequestError(why, why)));
    });
    client.start();
    return { user: (await ready).user };
  }

  async send({ room, text, custom }) {
    const viewer = this.#viewers.get(room);
    if (viewer) return { seq: await viewer.post(text) };
    const { seq } = await this.#client.stored(await this.#client.send(room, { text, custom }));
    return { seq };
  }

  async history({ room, limit, before, details }) {
    const page = await this.#client.history(room, { limit, before });
    return { messages: page.messages.map((each) => ({ ...fieldsOf(each), ...(details && detailsOf(each)) })), before: page.before };
  }

  async reactors({ room, seq, emoji }) {
    const pages = [];
    do pages.push(await this.#client.rest.reactions(room, seq, { emoji, cursor: pages.at(-1)?.cursor, limit: 10 }));
    while (pages.at(-1).cursor);
    return { users: pages.flatMap(({ reactions }) => reactions.map(({ user }) => user)) };
  }

  positions() {
    return { positions: this.#client.positions };
  }

  signal({ room, kind, data }) {
    return { sent: this.#client.signal(room, kind, data) };
  }

  typing({ room, on }) {
    this.#client.typing(room, on);
  }

  read({ room, seq }) {
    this.#client.read(room, seq, this.#ordinals.get(`${room} ${seq}`));
  }

  async subscribe({ room, name, token, token_url }) {
    const client = this.#client;
    const getToken = client ? () => client.auth.access() : undefined;
    const getViewerToken = token_url && (() => fetchToken(token_url));
    const reactions = this.#hasChanges ? 'events' : 'totals';
    const viewer = new RoomViewer({ url: this.#urls, room, name, token, getToken, getViewerToken, reactions });
    viewer.on('message', (message) => this.#onMessage(message));
    if (this.#hasChanges) viewer.on('event', (event) => this.#onChange(event));
    await new Promise((resolve, reject) => {
      viewer.on('state', (state) => {
        const code = VIEWER_ERRORS[state];
        if (state === 'live') resolve();
        else if (code && viewer.room) this.#emit('closed', { code });
        else if (code) reject(new RequestError(code, state));
      });
      viewer.start();
    });
    this.#viewers.set(viewer.room, viewer);
    return { room: viewer.room };
  }

  unsubscribe({ room }) {
    this.#viewers.get(room).stop();
    this.#viewers.delete(room);
  }

  stop() {
    this.#client?.stop();
    for (const viewer of this.#viewers.values()) viewer.stop();
  }

  #onMessage(message) {
    this.#ordinals.set(`${message.room} ${message.seq}`, message.ordinal);
    this.#emit('message', { room: message.room, ...fieldsOf(message) });
  }

  #onChange({ room, seq, user, at, body }) {
    const kind = CHANGES.find((each) => body[each]);
    if (kind) this.#emit(kind, { room, seq, user, at, ...body[kind] });
  }

  #emit(event, fields) {
    write({ client: this.#name, event, ...fields });
  }
}

const sessions = new Map();

async function execute({ id, client, op, ...fields }) {
  if (op === 'start') sessions.set(client, new Session(client));
  try {
    write({ id, ok: (await sessions.get(client)[op](fields)) ?? {} });
  } catch (error) {
    if (!(error instanceof RequestError)) console.error(error);
    write({ id, error: { code: error instanceof RequestError ? error.code : 'driver_failed' } });
  }
}

// `node:readline` would also split at U+2028, which a JSON string may hold unescaped.
let partialLine = '';
process.stdin
  .setEncoding('utf8')
  .on('data', (text) => {
    const lines = (partialLine + text).split('\n');
    partialLine = lines.pop();
    for (const line of lines) void execute(JSON.parse(line));
  })
  .on('end', () => process.exit());
