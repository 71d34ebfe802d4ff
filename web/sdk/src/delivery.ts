// Emits each room's events once and in seq order. Events come from the room log, or from history where the log has a hole.
// Fetched pages are not merged into the log, so a backlog of any length needs the memory of one page.

import { backoff } from './backoff';
import { RequestError } from './codes';
import { findJoin, type JoinSearch } from './join-search';
import { eventAt, type RoomLog } from './log';
import type { Event, HistoryQuery, Page, Ready, RoomId, UserId } from './types';

/** How far delivery has got. It is plain JSON: save it, and pass it to a later client as `positions`. */
export interface Positions {
  /** The server's data set. Positions from another one are discarded. */
  installation: string;
  /** The seq of the last delivered event, by room. */
  rooms: Record<RoomId, number>;
}

export interface DeliveryOptions {
  /** Must not retry. */
  history: (query: { room: RoomId } & HistoryQuery) => Promise<Page>;
  logOf: (room: RoomId) => RoomLog;
  hasListener: () => boolean;
  onEvent: (event: Event) => void;
  onError: (error: Error) => void;
  saved?: Positions;
}

interface Cursor {
  room: RoomId;
  /** The last delivered seq. During a search, the lowest position that the search may return. */
  seq: number;
  head: number;
  search?: JoinSearch;
  failures: number;
  fetching?: boolean;
  /** The server has paused live events until a page reaches the head, which may be above `head`. */
  behind?: boolean;
}

const PAGE = 200;
const FETCHES_MAX = 4;
/** Events of resumed rooms follow `ready` at once. Waiting for them saves a request. */
const RESUME_WAIT_MS = 100;
const CLOCK_MARGIN_MS = 60_000;
/** After this many permanent errors, a room is fetched again only when it has news or the client reconnects. */
const REFUSALS_MAX = 5;

export class Delivery {
  private readonly options: DeliveryOptions;
  private readonly cursors = new Map<RoomId, Cursor>();
  /** The positions in rooms that the user has left. */
  private readonly left = new Map<RoomId, number>();
  /** Rooms that wait for a fetch. Each gets one page and goes to the back. */
  private readonly queue = new Set<Cursor>();
  /** Timers that block fetches: of one room after a failure, or of all rooms (`null`) after `ready`. */
  private readonly delays = new Map<Cursor | null, ReturnType<typeof setTimeout>>();
  private fetches = 0;
  private paused = false;
  private me?: UserId;
  /** Whether an unknown room in `ready` starts at the user's join, and not at its head. */
  private continues: boolean;
  private clockOffset = 0;
  /** Server time of the latest frame. */
  private frameAt = Infinity;

  constructor(options: DeliveryOptions) {
    this.options = options;
    this.continues = Boolean(options.saved?.installation);
    for (const [room, seq] of Object.entries(options.saved?.rooms ?? {})) {
      if (!Number.isInteger(seq) || seq < 0) throw new TypeError('`positions` must be a value of `client.positions`');
      this.seed(room, seq);
    }
  }

  /** A room whose start is still unknown is left out, so that a later client searches for it again. */
  get positions(): Positions['rooms'] {
    return Object.fromEntries([...this.cursors.values()].filter(({ seq, search }) => seq || !search).map(({ room, seq }) => [room, seq]));
  }

  /** Sets a room's position, unless it has one. */
  seed(room: RoomId, seq: number): void {
    if (!this.cursors.has(room)) this.cursors.set(room, { room, seq, head: seq, failures: 0 });
  }

  /** Forgets all positions. The rooms of the next `ready` start at their heads. */
  reset(): void {
    this.cursors.clear();
    this.left.clear();
    this.continues = false;
  }

  onReady({ user, now, rooms }: Ready): void {
    if (this.me && this.me !== user) this.reset();
    this.me = user;
    this.paused = false;
    const current = new Set(rooms.map(({ room }) => room));
    for (const room of this.cursors.keys()) if (!current.has(room)) this.remove(room);
    for (const { room, head } of rooms) {
      if (this.continues) this.add(room, head);
      else this.seed(room, head);
    }
    this.continues = true;
    this.clockOffset = now - Date.now();
    this.onFrame();
    this.delay(null, RESUME_WAIT_MS);
    for (const room of current) this.advance(room);
  }

  /** Must be called after the frame was handled. */
  onFrame(): void {
    this.frameAt = Date.now() + this.clockOffset;
  }

  /** Stops emitting and fetching until the next `ready`. */
  pause(): void {
    this.paused = true;
    this.delays.forEach((timer) => clearTimeout(timer));
    this.delays.clear();
    this.queue.clear();
  }

  /** Delivers what waited for a listener. */
  onListener(): void {
    if (this.options.saved && this.me) void Promise.resolve().then(() => this.cursors.forEach(({ room }) => this.advance(room)));
  }

  onBehind(room: RoomId): void {
    const cursor = this.cursors.get(room);
    if (cursor) cursor.behind = true;
  }

  /** Starts a room at the user's join, unless it has a position. */
  add(room: RoomId, head: number): void {
    if (this.cursors.has(room)) return;
    const search = { since: this.frameAt - CLOCK_MARGIN_MS, head };
    this.cursors.set(room, { room, seq: this.left.get(room) ?? 0, head, search, failures: 0 });
    this.left.delete(room);
  }

  /** History is no longer readable, so the events that did arrive are emitted even if a hole precedes them. */
  remove(room: RoomId): void {
    const cursor = this.cursors.get(room);
    if (!cursor) return;
    this.cursors.delete(room);
    const after = Math.max(cursor.seq, cursor.search?.head ?? 0);
    const received = this.options.logOf(room).spans.flatMap(({ events }) => events.filter(({ seq }) => seq > after));
    for (const event of received) this.emit(cursor, event);
    this.left.set(room, cursor.seq);
  }

  /** Emits the events that are next in order, and queues a fetch for the rest. `fetched` must be contiguous. */
  advance(room: RoomId, fetched: readonly Event[] = []): void {
    const { logOf, hasListener, saved } = this.options;
    const cursor = this.cursors.get(room);
    if (!cursor) return;
    cursor.head = Math.max(cursor.head, logOf(room).head);
    if (!hasListener() && !saved) Object.assign(cursor, { seq: cursor.head, search: undefined });
    while (!this.paused && hasListener() && !cursor.search) {
      const next = cursor.seq + 1;
      const event = fetched[next - (fetched[0]?.seq ?? 0)] ?? eventAt(logOf(room), next);
      if (event?.seq !== next) break;
      this.emit(cursor, event);
    }
    if (this.needsFetch(cursor)) this.queue.add(cursor);
    this.pump();
  }

  private emit(cursor: Cursor, event: Event): void {
    cursor.seq = event.seq;
    this.options.onEvent(event);
  }

  private needsFetch(cursor: Cursor): boolean {
    if (this.paused || cursor.fetching || this.delays.has(cursor) || this.cursors.get(cursor.room) !== cursor) return false;
    return this.options.hasListener() && Boolean(cursor.search || cursor.behind || cursor.seq < cursor.head);
  }

  private pump(): void {
    for (const cursor of this.queue) {
      if (this.fetches >= FETCHES_MAX || this.delays.has(null)) return;
      this.queue.delete(cursor);
      if (this.needsFetch(cursor)) void this.fetchPage(cursor);
    }
  }

  private async fetchPage(cursor: Cursor): Promise<void> {
    const { room, seq, search } = cursor;
    let events: Event[] | undefined;
    cursor.fetching = true;
    this.fetches++;
    try {
      const page = await this.options.history({ room, limit: PAGE, ...(search ? { before: search.before } : { after: seq }) });
      const isUsable = page.events.length > 0 ? search || page.from === seq + 1 : cursor.behind && page.head === seq;
      if (!isUsable) throw new RequestError('unavailable', 'history is not readable yet');
      if (page.to >= page.head) cursor.behind = false;
      cursor.head = Math.max(cursor.head, page.head);
      cursor.failures = 0;
      const start = cursor.search && findJoin(cursor.search, page, this.me, seq);
      if (start !== undefined) Object.assign(cursor, { seq: start, search: undefined });
      events = page.events;
    } catch (error) {
      this.onFailure(cursor, error as Error);
    }
    cursor.fetching = false;
    this.fetches--;
    if (events && this.cursors.get(room) === cursor) this.advance(room, events);
    else this.pump();
  }

  private onFailure(cursor: Cursor, error: Error & Partial<RequestError>): void {
    if (this.paused || this.cursors.get(cursor.room) !== cursor) return;
    if (++cursor.failures < REFUSALS_MAX || error.temporary !== false) {
      this.delay(cursor, Math.max(error.retryAfterMs ?? 0, backoff(cursor.failures - 1, Math.random())));
    }
    this.options.onError(error);
  }

  private delay(cursor: Cursor | null, ms: number): void {
    clearTimeout(this.delays.get(cursor));
    const proceed = (): void => {
      this.delays.delete(cursor);
      if (cursor) this.advance(cursor.room);
      else this.pump();
    };
    this.delays.set(cursor, setTimeout(proceed, ms));
  }
}
