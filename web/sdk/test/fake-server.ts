// A server in memory for one user, with faults that a test can switch on. It also runs in Hermes, so it uses no API but timers.

import type { Event, EventBody, Page, Resume, Role, RoomState } from '../src/types';

export const ME = 'me';
export const OTHER = 'other';
const INLINE_EVENTS_MAX = 10;
export const LATENCY_MS = 5;

interface Request {
  id: number;
  room: string;
  cmid: string;
  text: string;
  token: string;
  service?: string;
  data?: string;
  after?: number;
  before?: number;
  limit?: number;
  resume?: Resume[];
}

/** For ASCII text. */
const fnv1a = (text: string): number =>
  text.split('').reduce((hash, unit) => Math.imul(hash ^ unit.charCodeAt(0), 16_777_619) >>> 0, 2_166_136_261);

export class FakeSocket {
  onopen?: () => void;
  onmessage?: (message: { data: string }) => void;
  onclose?: (close: { code: number }) => void;
  readyState = 1;
  /** Set by an accepted `hello`. */
  subscribed = false;
  /** Whether the URL asks for a level at which viewers get totals. */
  hasTotals = true;
  /** Rooms whose live events are paused. */
  readonly behind = new Set<string>();
  private readonly server: FakeServer;

  constructor(server: FakeServer) {
    this.server = server;
    this.later(() => this.onopen?.());
  }

  send(text: string): void {
    this.later(() => this.server.handle(this, JSON.parse(text) as Record<string, Request>));
  }

  close(): void {
    this.readyState = 3;
  }

  /** Sends a frame to the client. */
  push(frame: unknown): void {
    const data = JSON.stringify(frame);
    this.later(() => this.onmessage?.({ data }));
  }

  /** Closes from the server's side. Frames in flight are lost. */
  end(code: number): void {
    if (this.readyState !== 1) return;
    this.close();
    this.onclose?.({ code });
  }

  private later(action: () => void): void {
    setTimeout(() => this.readyState === 1 && action(), LATENCY_MS);
  }
}

export class FakeServer {
  installation = 'first';
  /** The user in the next `ready`. */
  user = ME;
  /** The server's clock differs from the client's by this much. */
  clockOffset = 7_200_000;
  pageSize = 200;
  level = 6;
  readonly rooms = new Map<string, { events: Event[]; role: Role | null }>();
  readonly requests: Record<string, Request>[] = [];
  readonly drafts = new Map<string, string>();
  sockets: FakeSocket[] = [];
  /** Returns a close code to refuse the token. */
  checkToken: (token: string) => number | undefined = () => undefined;
  /** Returns an error code to refuse the request. */
  refuse: (name: string, request: Request) => string | undefined = () => undefined;

  readonly open = (url: string = ''): WebSocket => {
    const socket = new FakeSocket(this);
    socket.hasTotals = !url.includes('level=4');
    this.sockets = [...this.sockets.filter(({ readyState }) => readyState === 1), socket];
    return socket as unknown as WebSocket;
  };

  all(name: string): Request[] {
    return this.requests.flatMap((request) => request[name] ?? []);
  }

  eventsOf(room: string): Event[] {
    return this.rooms.get(room)!.events;
  }

  create(room: string, role: Role | null = 'member'): void {
    this.rooms.set(room, { events: [], role });
    this.append(room, { created: { kind: 'group', settings: {}, members: role ? [{ user: ME, role }] : [] } });
  }

  /** Stores an event without sending it. */
  append(room: string, body: EventBody, user = OTHER, cmid = ''): Event {
    const events = this.eventsOf(room);
    const ordinal = (events[events.length - 1]?.ordinal ?? 0) + (typeof body !== 'string' && 'message' in body ? 1 : 0);
    const event = { room, seq: events.length + 1, ordinal, at: Date.now() + this.clockOffset, user, cmid, body };
    events.push(event);
    return event;
  }

  post(room: string, count = 1): void {
    for (let n = 0; n < count; n++) this.broadcast(room, { event: this.append(room, { message: { text: 'hello' } }) });
  }

  /** For a new member, the caller must also call `announce`. */
  setRole(room: string, role: Role | null): void {
    const known = this.rooms.get(room)!;
    const event = this.append(room, { member: { user: ME, role, members: 2 } });
    if (known.role) for (const socket of this.sockets) if (socket.subscribed) socket.push({ event });
    known.role = role;
  }

  announce(room: string): void {
    this.broadcast(room, { room: this.stateOf(room) });
  }

  broadcast(room: string, frame: unknown): void {
    if (!this.rooms.get(room)!.role) return;
    for (const socket of this.sockets) if (socket.subscribed && !socket.behind.has(room)) socket.push(frame);
  }

  /** Pauses live events until a page reaches the head. The reported head lacks the first paused event. */
  fallBehind(room: string): void {
    this.broadcast(room, { behind: { room, head: this.append(room, { message: { text: 'hello' } }).seq - 1 } });
    if (this.rooms.get(room)!.role) for (const socket of this.sockets) if (socket.subscribed) socket.behind.add(room);
  }

  disconnect(code = 1006): void {
    for (const socket of this.sockets) socket.end(code);
  }

  page({ room, after, before, limit = 50 }: Pick<Request, 'room' | 'after' | 'before' | 'limit'>): Page {
    const all = this.eventsOf(room);
    const size = Math.min(limit, this.pageSize);
    const to = Math.min(all.length, after === undefined ? (before ?? Infinity) - 1 : after + size);
    const from = after === undefined ? Math.max(1, to - size + 1) : after + 1;
    return { room, from, to, head: all.length, ordinal: all[all.length - 1]!.ordinal, events: all.slice(from - 1, to), marks: [] };
  }

  handle(socket: FakeSocket, frame: Record<string, Request>): void {
    this.requests.push(frame);
    const [name, request] = Object.entries(frame)[0]!;
    const { id, room } = request;
    if (name === 'hello') return this.onHello(socket, request);
    if (!id) return;
    const code = this.refuse(name, request) ?? (room && name !== 'rpc' && !this.rooms.get(room)?.role ? 'not_found' : undefined);
    if (code) socket.push({ error: { id, code, message: code } });
    else if (name === 'post') this.onPost(socket, request);
    else if (name === 'draft') this.onDraft(socket, request);
    else if (request.service === 'draft') this.onConditionalDraft(socket, request);
    else if (name === 'subscribe' && !room) socket.push({ error: { id, code: 'bad_request', message: 'no room' } });
    else if (name === 'subscribe') this.onSubscribe(socket, request);
    else if (name === 'messages') socket.push({ viewer_page: { id, ...this.viewerPage(request) } });
    else if (name === 'rpc')
      socket.push({ rpc: { id, data: JSON.stringify({ token: `resume-${this.all('rpc').length}`, expires_in_s: 540 }) } });
    else if (name === 'state_hash') socket.push({ error: { id, code: 'busy', message: 'busy' } });
    else if (name !== 'history') socket.push(name === 'ping' ? { pong: { id } } : { ok: { id } });
    else {
      const page = this.page(request);
      if (page.to === page.head) socket.behind.delete(room);
      socket.push({ history: { id, ...page } });
    }
  }

  private onDraft(socket: FakeSocket, { id, room, text }: Request): void {
    this.drafts.set(room, text);
    socket.push({ ok: { id } });
    for (const other of this.sockets) if (other !== socket && other.subscribed) other.push({ draft: { room, text } });
  }

  private onConditionalDraft(socket: FakeSocket, request: Request): void {
    const { id, room, data } = request;
    const { text, replaces } = JSON.parse(data!) as { text: string; replaces: number[] };
    const current = this.drafts.get(room) ?? '';
    if (current === text || replaces.includes(fnv1a(current))) return this.onDraft(socket, { ...request, text });
    socket.push({ draft: { room, text: current } });
    socket.push({ error: { id, code: 'id_conflict', message: 'the draft has changed' } });
  }

  private onPost(socket: FakeSocket, { id, room, cmid, text, after = 0 }: Request): void {
    const known = this.eventsOf(room).find((event) => event.seq > after && event.cmid === cmid);
    const event = known ?? this.append(room, { message: { text } }, ME, cmid);
    socket.push({ ok: { id, seq: event.seq } });
    if (!known) this.broadcast(room, { event });
  }

  private viewerPage(query: Pick<Request, 'room' | 'before' | 'limit'>) {
    const { room, from, to, head, events } = this.page(query);
    const messages = events.filter(({ body }) => typeof body !== 'string' && 'message' in body).map((event) => ({ event }));
    return { room, from, to, head, messages, totals: [], own: [], authors: [ME, OTHER].map((user) => ({ user, name: user })) };
  }

  private onSubscribe(socket: FakeSocket, { room, after }: Request): void {
    const { installation } = this;
    const { messages, authors } = this.viewerPage({ room });
    const start = after === undefined ? 'recent' : 'skipped';
    const page = this.page({ room });
    const first = { ...page, start, installation, authors, heartbeat_ms: 30_000 };
    const snapshot = { ...first, events: [], messages, options: {}, pins: [], totals_from: 1, totals: [] };
    socket.push(socket.hasTotals ? { snapshot } : { subscribed: first });
  }

  private onHello(socket: FakeSocket, { token, resume = [] }: Request): void {
    const refusal = this.checkToken(token);
    if (refusal) return socket.end(refusal);
    socket.subscribed = true;
    const rooms = [...this.rooms].flatMap(([room, { role }]) => (role ? this.stateOf(room) : []));
    const [{ installation }, limits, now] = [this, { requests_in_flight_max: 16, watch_max: 200 }, Date.now() + this.clockOffset];
    socket.push({ ready: { level: this.level, user: this.user, installation, now, heartbeat_ms: 30_000, limits, rooms } });
    for (const { room, seq } of resume) {
      const missed = this.rooms.get(room)?.role ? this.eventsOf(room).slice(seq) : [];
      if (missed.length > INLINE_EVENTS_MAX) socket.push({ gap: { room, from: seq + 1, to: seq + missed.length } });
      else for (const event of missed) socket.push({ event });
    }
  }

  private stateOf(room: string): RoomState {
    const { events, role } = this.rooms.get(room)!;
    const { seq: head, ordinal, at } = events[events.length - 1]!;
    const draft = this.drafts.get(room);
    return { room, kind: 'group', settings: {}, role: role!, head, ordinal, at, read_seq: 0, read_ordinal: 0, members: 2, draft };
  }
}
