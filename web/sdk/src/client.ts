// The whole client of one signed-in person: connection, rooms, outbox, markers, typing. Draws nothing and stores nothing by itself.

import { addressOf, Addresses } from './addresses';
import { Auth, type AuthOptions } from './auth';
import { chatMessageOf, readHistory, type ChatMessage, type HistoryOptions, type HistoryPage } from './chat-message';
import { RequestError } from './codes';
import { confirmations } from './confirmations';
import { Connection } from './connection';
import type { PositionChanges, Positions } from './delivery';
import { storedDevice } from './device';
import { Emitter } from './emitter';
import { SYSTEM_USER } from './events';
import { NIL, uuidv7 } from './ids';
import type { Link } from './link';
import { EMPTY_LOG, marksOf } from './log';
import { MemoryOutbox, Outbox, type Entry, type OutboxOptions, type OutboxStore } from './outbox';
import { presenceRequests, type PresenceRequests } from './presence';
import { spellingsOf } from './reactions';
import { readMarkers, type ReadMarkers } from './read-markers';
import type { RecentRooms } from './recent-rooms';
import { reads } from './rest';
import { fitHello, gapsOf } from './resume';
import { helloTokens } from './resume-token';
import { retry, sharePending } from './retry';
import { Rooms } from './rooms';
import { SharedLink, SHOWN_MAX, type Channel } from './shared';
import type { SocketOptions } from './socket/core';
import { errorOf } from './socket/requests';
import type { Act, Done, Event, Hello, HistoryQuery, Order, OutgoingMessage, Page, Ready, Resume, RoomId, RoomKind, RoomSettings, ServerEvent, ServerSignal, Status, UserId } from './types';

export interface ClientOptions extends Omit<AuthOptions, 'addresses'>, SocketOptions {
  /** `http://…`; of several nodes a list, which the connection tries in a random order. */
  base: string | readonly string[];
  /** `ws://…/v1/ws`; of several nodes a list, in the same order. */
  socket: string | readonly string[];
  /** Keeps unsent messages across restarts. Pages that share one store must choose its sender with `outbox.hold`. */
  outbox?: OutboxStore;
  /** A saved `client.positions`. Listeners then also get what was posted while no client was running. */
  positions?: Positions;
  /** Several pages with one socket: `client.shared` is told which of them leads. */
  share?: { channel: Channel; onSilent?: () => void };
  /** Lets `rooms.loadMessages` skip long runs of edits and reactions. Spans may then leave those events out: see `Span`. */
  compactHistory?: boolean;
  /** How many events the logs of all rooms that are neither shown, retained nor recently loaded may hold together. Defaults to 5,000. */
  maxCachedEvents?: number;
  /** Starts with the recent and the unread rooms instead of all. Pages that share a socket must all pass one. */
  recentRooms?: RecentRooms;
  /** Awaited each time the outbox is about to send a request. A permanent `RequestError` fails the entry; other errors are retried. */
  beforeSend?: (room: RoomId, act: Act) => Promise<void>;
}

/** Only `base` is required. In a browser, `device` defaults to an ID that is kept in `localStorage`. Elsewhere, pass a saved one. */
export type ClientInit = Pick<ClientOptions, 'base'> & Partial<ClientOptions>;

/** Encrypts a post or an edit, and sends it. */
export type Encryptor = (order: Omit<Order, 'id'>, act: Extract<Act, { post: unknown } | { edit: unknown }>) => Promise<Done>;

export interface ClientEvents {
  ready: Ready;
  said: ServerEvent;
  /** Every message of each room, once and in seq order, including the user's own. */
  message: ChatMessage;
  /** Another connection's `signal`, with its sender as `user`. For those of the backend, use `watchSignal`. */
  signal: ServerSignal;
  /**
   * A failure in the background, such as that of `getToken`. The client retries, unless `connection` then emits `stopped`.
   * A refused signal or typing notice is a `RequestError` here, and is not retried.
   */
  error: Error;
}

const TYPING_EVERY_MS = 3_000;

export class Client extends Emitter<ClientEvents> {
  readonly auth: Auth;
  readonly connection: Link;
  readonly shared: SharedLink | null;
  readonly rooms: Rooms;
  readonly outbox: Outbox;
  readonly rest: ReturnType<typeof reads>;
  readonly recentRooms?: RecentRooms;
  /** Absent if `outbox` was passed. `HubbubProvider` replaces the store with a shared one, which every tab reloads and sends when it connects. */
  readonly defaultOutbox?: { store: OutboxStore; isShared?: boolean };
  ready: Ready | null = null;
  /** Return true for a room that must get no receipts, markers or typing notices, such as a pending message request. */
  isConcealed: (room: RoomId) => boolean = () => false;
  private readonly markers: ReadMarkers;
  private readonly presenceRequests: PresenceRequests;
  /** Rooms that did not fit into the last `hello`. */
  private notResumed: Resume[] = [];
  private typedAt = new Map<RoomId, number>();
  private readyAt = 0;
  private readonly confirmations = confirmations();
  private readonly ownsStore: boolean;
  private encryptor?: Encryptor | null;
  private shown?: RoomId[];
  private releaseShown?: () => void;

  constructor(options: ClientInit) {
    super();
    const bases = [options.base].flat().map((base) => base.replace(/\/+$/, ''));
    const sockets = options.socket ?? bases.map((base) => addressOf(base).socket);
    // A new ID at each start would fill the user's device list, and sign out their other devices.
    const { device = storedDevice() ?? (options.getToken ? NIL : uuidv7()), label = '' } = options;
    const addresses = new Addresses([sockets].flat().map((socket, n) => ({ socket, base: bases[n] ?? bases[0] ?? '' })));
    this.auth = new Auth({ ...options, addresses, device, label });
    this.rest = reads(this.auth.ask);
    const tokens = helloTokens(this.auth, (request) => direct.request('rpc', request));
    const direct: Connection = new Connection({ ...options, addresses, hello: async (stale) => this.hello(await tokens.next(stale), device) });
    direct.on('ready', () => tokens.renew());
    direct.on('said', () => { if (direct.state === 'open') tokens.renew(); });
    const { share } = options;
    this.shared = share ? new SharedLink({ ...options, direct, page: uuidv7(), snapshot: () => this.snapshot(), ...share }) : null;
    this.connection = this.shared ?? direct;
    // After `behind`, the room's log and ordered delivery need the same pages.
    const history = sharePending((query: { room: RoomId } & HistoryQuery) => this.connection.history({ ...query, totals: true }));
    this.rooms = new Rooms({
      history: (query) => retry(() => history(query)),
      backlog: (query) => history(query).then((page) => this.confirmPage(page)),
      positions: options.positions,
      maxCachedEvents: options.maxCachedEvents,
      compactHistory: options.compactHistory ? (room, query) => this.compactPage(room, query) : undefined,
      reactionTotals: (room, seqs) => this.rest.reactionTotals(room, seqs),
      stateHash: async (room, from, to) => {
        const answer = await this.connection.request('state_hash', { room, from, to });
        return 'state_hash' in answer ? answer.state_hash.hash : '';
      },
    });
    const outbox: OutboxOptions = {
      store: options.outbox ?? new MemoryOutbox(),
      send: async (order, act, encrypt) => {
        if (options.beforeSend) await options.beforeSend(order.room, act);
        return this.submit(order, act, encrypt);
      },
      isEncrypted: (room) => this.rooms.encrypted.has(room),
      loadRoom: options.recentRooms?.load.bind(options.recentRooms),
      headOf: (room) => this.headOf(room),
    };
    this.outbox = new Outbox(outbox);
    if (!options.outbox) this.defaultOutbox = outbox;
    // What was missed may come as a page: an event with our cmid is the answer there too.
    this.rooms.on('page', (page) => this.confirmPage(page));
    const onError = (error: Error): void => this.emit('error', error);
    this.markers = readMarkers(this.connection, this.rooms, (room) => this.isConcealed(room));
    this.presenceRequests = presenceRequests(this.connection, onError);
    this.rooms.on('error', onError);
    this.connection.on('error', onError);
    // Its listener must run before `onReady`.
    this.recentRooms = options.recentRooms;
    this.recentRooms?.attach(this);
    this.connection.on('ready', (ready) => this.onReady(ready));
    this.connection.on('said', (said) => this.onSaid(said));
    this.connection.on('state', (state) => {
      if (state === 'open') return;
      this.outbox.setOnline(false);
      this.rooms.pause();
      // The token may be revoked by the next start.
      if (state === 'idle' || state === 'stopped') { this.auth.invalidate(); tokens.forget(); }
      this.hurry();
    });
    this.outbox.on('change', (entries) => { this.confirmations.update(entries); this.hurry(); });
    // Another page may be the sender of a store that the application passed.
    if (!options.outbox) this.outbox.holdByDefault();
    this.ownsStore = Boolean(options.outbox && !share);
  }

  /** Adds a listener, and returns a function that removes it. */
  override on<Name extends keyof ClientEvents>(name: Name, listener: (value: ClientEvents[Name]) => void): () => void {
    if (name !== 'message') return super.on(name, listener);
    return this.rooms.on('event', (event) => {
      const message = chatMessageOf(event);
      if (message) listener(message as ClientEvents[Name]);
    });
  }

  /**
   * Connects, and keeps reconnecting until `stop`. It also works after the server has ended the session.
   * With `outbox` and without `share`, it loads the store and sends its entries, unless `outbox.hold(false)` was called.
   */
  start(): void {
    if (this.ownsStore) void this.outbox.reload().catch((error: Error) => this.emit('error', error)).then(() => this.outbox.holdByDefault());
    this.connection.start();
  }

  /** Disconnects. Positions and unsent messages are kept for the next `start`. */
  stop(): void {
    this.connection.stop();
  }

  /** How far `message` has got. Inside a listener, this includes the current message. */
  get positions(): Positions {
    return this.rooms.positions;
  }

  /** Returns what has changed in `positions` since the last call, at a cost that does not grow with the rooms. The first call returns all. */
  takePositionChanges(): PositionChanges {
    return this.rooms.takePositionChanges();
  }

  /**
   * Resolves when the server has stored the entry that `post` or a similar method returned. It waits through reconnects and `stop`.
   * Rejects with a `RequestError` if the server refuses the entry, or if it is discarded first.
   */
  stored(entry: Entry): Promise<{ seq: number }> {
    return this.confirmations.stored(entry);
  }

  /** Reads a page of messages over REST, so it needs no connection. It does not change the room's log. */
  history(room: RoomId, options: HistoryOptions = {}): Promise<HistoryPage> {
    return readHistory((query) => this.compactPage(room, query), options, () => this.auth.tokens?.user ?? this.rooms.me);
  }

  private compactPage(room: RoomId, query: HistoryQuery): Promise<Page> {
    return retry(() => this.rest.compactPage(room, { ...query, totals: true }));
  }

  /** Queues a message, and resolves once it is in the outbox. `stored` waits for the server. `reply` is the seq of a message to quote. */
  post(room: RoomId, text: string, reply?: number): Promise<Entry> {
    return this.send(room, reply === undefined ? { text } : { text, reply });
  }

  /** Like `post`, for a message with attachments, a thread or custom data. */
  send(room: RoomId, message: OutgoingMessage): Promise<Entry> {
    return this.outbox.add(room, { post: message });
  }

  edit(room: RoomId, target: number, text: string): Promise<Entry> {
    return this.outbox.add(room, { edit: { target, text } });
  }

  delete(room: RoomId, target: number, reason?: string): Promise<Entry> {
    return this.outbox.add(room, { delete: reason ? { target, reason } : { target } });
  }

  /** Removing a reaction removes every stored spelling of the emoji. */
  async react(room: RoomId, target: number, emoji: string, on: boolean): Promise<Entry> {
    const stored = on ? [] : spellingsOf(marksOf(this.rooms.all.get(room)?.log ?? EMPTY_LOG, target), this.rooms.me, emoji);
    const entries = await Promise.all((stored.length > 0 ? stored : [emoji]).map((each) => this.outbox.add(room, { react: { target, emoji: each, on } })));
    return entries[0]!;
  }

  pin(room: RoomId, target: number, on: boolean): Promise<Entry> {
    return this.outbox.add(room, { pin: { target, on } });
  }

  /** Makes a room and tells its id; a direct room's id follows from the two people. */
  async create(kind: RoomKind, settings: RoomSettings, members: UserId[]): Promise<RoomId> {
    const room = kind === 'direct' ? NIL : uuidv7();
    const done = await this.now(room, { create: { kind, settings, members } });
    // A direct room that exists already has no event that would add it.
    if (this.recentRooms && kind === 'direct') await this.recentRooms.load(done.room ?? room);
    return done.room ?? room;
  }

  /** An ordered request that a person waits for: tried again, verbatim, while that can help. Not kept over a reload. */
  async now(room: RoomId, act: Act): Promise<Done> {
    // The server refuses an `after` far below the head, except in these two requests.
    if (this.recentRooms && !('create' in act || 'join' in act)) await this.recentRooms.load(room);
    const order = { room, cmid: uuidv7(), after: this.headOf(room) };
    return retry(() => this.submit(order, act));
  }

  /** Called by `@hubbub/sdk/e2ee`. Without an encryptor, posts and edits in encrypted rooms wait in the outbox. */
  setEncryptor(encryptor: Encryptor | null): void {
    this.encryptor = encryptor;
    this.outbox.setOnline(this.connection.state === 'open');
  }

  private async submit(order: Omit<Order, 'id'>, act: Act, encrypt = false): Promise<Done> {
    if (!('post' in act || 'edit' in act)) return this.connection.ordered(order, act);
    // A room that is not loaded may be encrypted.
    if (this.recentRooms) await this.recentRooms.load(order.room);
    if (!encrypt && !this.rooms.encrypted.has(order.room)) {
      try {
        return await this.connection.ordered(order, act);
      } catch (error) {
        // Encryption may have been turned on while the request was in flight.
        if (!this.rooms.encrypted.has(order.room)) throw error;
      }
    }
    if (!this.encryptor) throw new RequestError('busy', 'this room is encrypted; open @hubbub/sdk/e2ee to send');
    return this.encryptor(order, act);
  }

  /** Sends a request to one of the room's services. It is not retried, and concurrent requests can run in any order. */
  async rpc<Response>(room: RoomId, service: string, request: unknown): Promise<Response> {
    const response = await this.connection.request('rpc', { room, service, data: JSON.stringify(request) });
    return JSON.parse('rpc' in response ? response.rpc.data : '') as Response;
  }

  /** Read up to here: shown at once, sent soon, never falls back. */
  read(room: RoomId, seq: number, ordinal: number): void {
    this.markers.read(room, seq, ordinal);
  }

  /** What was read before is said before: a `read` that came later would end the mark. */
  unread(room: RoomId, from: number): void {
    this.markers.unread(room, from, true);
  }

  /** Like `unread`, but batched like `read`: for moving the mark forward while the user reads. */
  moveUnread(room: RoomId, from: number): void {
    this.markers.unread(room, from);
  }

  /** Returns whether the server has it; if not, the caller retries. */
  async draft(room: RoomId, text: string): Promise<boolean> {
    try {
      if (this.recentRooms) await this.recentRooms.load(room);
      // In an encrypted room a draft stays on this device. Clearing still removes one from before encryption.
      if (!text || !this.rooms.encrypted.has(room)) await this.connection.request('draft', { room, text });
    } catch {
      return false;
    }
    this.rooms.setDraft(room, text);
    return true;
  }

  /** Call it at every key; it says so at most every 3 s. */
  typing(room: RoomId, on: boolean): void {
    const now = Date.now();
    const last = this.typedAt.get(room) ?? 0;
    if (this.isConcealed(room) || (on ? now - last < TYPING_EVERY_MS : last === 0)) return;
    this.typedAt.set(room, on ? now : 0);
    this.connection.tell('typing', { room, on });
  }

  /**
   * Sends live data to the room's other connections, in order and at most once. `kind` and `data` may have 4 KiB together.
   * Returns false, and drops the signal, while the client is not connected. The server's refusal is emitted as `error`.
   */
  signal(room: RoomId, kind: string, data: string = ''): boolean {
    // What is cut is still refused as `too_long`, but a frame above 64 KiB would stop the client.
    this.connection.tell('signal', { room, kind, data: data.slice(0, 5_000) });
    return this.connection.state === 'open';
  }

  /** Sets the user's status on all devices. It can be called while offline, and survives reconnects. */
  presence(status: Status): void {
    this.presenceRequests.choose(status);
  }

  /** Replaces the list of users whose presence arrives. The list survives reconnects. */
  watch(users: UserId[]): void {
    this.presenceRequests.watch(users);
  }

  /**
   * Replaces the list of rooms on the screen (at most 32). From the first call on, typing, online counts and viewer counts arrive only
   * for these rooms, and receipts only for the user's own messages. The list survives reconnects. Pages that share a socket must all call it.
   */
  show(rooms: readonly RoomId[]): void {
    for (const room of this.shown ?? []) if (!rooms.includes(room)) this.rooms.hear({ viewers: { room, count: 0 } });
    this.shown = rooms.slice(0, SHOWN_MAX);
    for (const room of this.shown) this.recentRooms?.load(room).catch((error: Error) => this.emit('error', error));
    this.releaseShown?.();
    this.releaseShown = this.rooms.retain(...this.shown);
    this.connection.tell('show', { rooms: this.shown });
  }

  /** A node that went away asked to come back later; not while something waits to be sent. */
  private hurry(): void {
    if (this.connection.state === 'moving' && this.outbox.entries.some(({ state }) => state === 'queued' || state === 'sent')) this.connection.probe();
  }

  private snapshot(): Ready | null {
    const rooms = [...this.rooms.all.values()].map(({ state, log }) => ({ ...state, head: Math.max(state.head, log.head), ordinal: Math.max(state.ordinal, log.ordinal) }));
    return this.ready && { ...this.ready, now: this.ready.now + Date.now() - this.readyAt, rooms };
  }

  private hello(token: string, device: string): Hello {
    const rooms = this.rooms.resume(!!this.recentRooms);
    const resume = fitHello({ token, device }, rooms);
    this.notResumed = rooms.slice(resume.length);
    return { token, device, resume };
  }

  private onReady(ready: Ready): void {
    this.ready = ready;
    this.readyAt = Date.now();
    this.rooms.greet(ready);
    // A listener may have stopped the client.
    if (this.connection.state !== 'open') this.rooms.pause();
    this.presenceRequests.onReady(ready);
    if (this.shown) this.show(this.shown);
    this.markers.onReady(ready);
    this.emit('ready', ready);
    // Only now are the heads known that a queued message needs for `after`, and a listener has cleared another user's entries.
    const resume = (): void => this.outbox.setOnline(this.connection.state === 'open');
    // Another tab may have sent an entry meanwhile. Only its stored `after` lets the server recognise a repeat.
    if (this.defaultOutbox?.isShared) void this.outbox.reload().then(resume, resume);
    else resume();
    for (const gap of gapsOf(this.notResumed.splice(0), ready)) this.emit('said', { gap });
  }

  private onSaid(said: ServerEvent): void {
    this.rooms.hear(said);
    this.markers.onFrame(said);
    // After the room has it: own text is in one place or the other at every moment.
    if ('event' in said && said.event.user === this.rooms.me) this.confirm(said.event);
    this.emit('said', said);
    if ('signal' in said && said.signal.user !== SYSTEM_USER) this.emit('signal', said.signal);
    if ('error' in said && !said.error.id && this.connection.state === 'open') this.emit('error', errorOf(said));
  }

  private confirm({ cmid, seq }: Event): void {
    this.confirmations.confirm(cmid, seq);
    this.outbox.seen(cmid);
  }

  private confirmPage(page: Page): Page {
    for (const event of [...page.events, ...page.marks]) if (event.user === this.rooms.me) this.confirm(event);
    return page;
  }

  /** Says at once what was read; by itself it is said a little later. */
  sayRead(): void {
    this.markers.flush();
  }

  private headOf(room: RoomId): number {
    const known = this.rooms.all.get(room);
    return known ? Math.max(known.log.head, known.state.head) : 0;
  }
}
