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

/** What to change in saved `Positions`. */
export interface PositionChanges {
  installation: string;
  /** The new position by room, or null to delete the room's. */
  rooms: Record<RoomId, number | null>;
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

export interface Delivery {
  /** A room whose start is still unknown is left out, so that a later client searches for it again. */
  positions(): Positions['rooms'];
  /** The positions that have changed since the last call. The first call returns all. */
  takeChanges(): PositionChanges['rooms'];
  /** Sets a room's position, unless it has one. */
  seed(room: RoomId, seq: number): void;
  /** Forgets all positions. The rooms of the next `ready` start at their heads. */
  reset(): void;
  /** If `isPartial`, an unknown room may be one that an earlier `ready` left out, so it starts no lower than its read marker. */
  onReady(ready: Ready, isPartial?: boolean): void;
  /** Must be called after the frame was handled. */
  onFrame(): void;
  /** Stops emitting and fetching until the next `ready`. */
  pause(): void;
  /** Delivers what waited for a listener. */
  onListener(): void;
  onBehind(room: RoomId): void;
  /** Starts a room at the user's join, but not below `floor`, unless it has a position. */
  add(room: RoomId, head: number, floor?: number): void;
  /** History is no longer readable, so the events that did arrive are emitted even if a hole precedes them. */
  remove(room: RoomId): void;
  /** Emits the events that are next in order, and queues a fetch for the rest. `fetched` must be contiguous. */
  advance(room: RoomId, fetched?: readonly Event[]): void;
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
/** Halving `PAGE` this often leaves one event. */
const HALVINGS_MAX = 7;
const FETCHES_MAX = 4;
/** Events of resumed rooms follow `ready` at once. Waiting for them saves a request. */
const RESUME_WAIT_MS = 100;
const CLOCK_MARGIN_MS = 60_000;
/** After this many permanent errors, a room is fetched again only when it has news or the client reconnects. */
const REFUSALS_MAX = 5;

/** A closure instead of a class, because minifiers shorten its names and the browser core has a size limit. */
export function orderedDelivery({ history, logOf, hasListener, onEvent, onError, saved }: DeliveryOptions): Delivery {
  const cursors = new Map<RoomId, Cursor>();
  /** The positions in rooms that the user has left. */
  const left = new Map<RoomId, number>();
  /** Rooms that wait for a fetch. Each gets one page and goes to the back. */
  const queue = new Set<Cursor>();
  /** Timers that block fetches: of one room after a failure, or of all rooms (`null`) after `ready`. */
  const delays = new Map<Cursor | null, ReturnType<typeof setTimeout>>();
  /** The rooms whose position may have changed. It is undefined until the first `takeChanges`. */
  let changed: Set<RoomId> | undefined;
  let fetches = 0;
  /** The number of pages that have arrived. */
  let pages = 0;
  /** Pages shrink while they are lost with the connection, because a slow network may never carry a full one in time. */
  let halvings = 0;
  let paused = false;
  let me: UserId | undefined;
  /** Whether an unknown room in `ready` starts at the user's join, and not at its head. */
  let continues = Boolean(saved?.installation);
  let clockOffset = 0;
  /** Server time of the latest frame. */
  let frameAt = Infinity;

  for (const [room, seq] of Object.entries(saved?.rooms ?? {})) {
    if (!Number.isInteger(seq) || seq < 0) throw new TypeError('`positions` must be a value of `client.positions`');
    seed(room, seq);
  }

  function positions(): Positions['rooms'] {
    const known = [...cursors.keys()].filter((room) => positionOf(room) !== null);
    return Object.fromEntries(known.map((room) => [room, positionOf(room)!]));
  }

  function positionOf(room: RoomId): number | null {
    const cursor = cursors.get(room);
    return cursor && (cursor.seq || !cursor.search) ? cursor.seq : null;
  }

  function takeChanges(): PositionChanges['rooms'] {
    // Without a prototype, V8 makes a dictionary, and not a hidden class for each room's ID.
    const rooms = Object.create(null) as PositionChanges['rooms'];
    for (const room of changed ?? [...Object.keys(saved?.rooms ?? {}), ...cursors.keys()]) rooms[room] = positionOf(room);
    changed = new Set();
    return rooms;
  }

  function seed(room: RoomId, seq: number): void {
    if (!cursors.has(room)) cursors.set(room, { room, seq, head: seq, failures: 0 });
  }

  function reset(): void {
    for (const room of cursors.keys()) changed?.add(room);
    cursors.clear();
    left.clear();
    continues = false;
  }

  function onReady({ user, now, rooms }: Ready, isPartial?: boolean): void {
    if (me && me !== user) reset();
    me = user;
    paused = false;
    const current = new Set(rooms.map(({ room }) => room));
    for (const room of cursors.keys()) if (!current.has(room)) remove(room);
    for (const { room, head, read_seq } of rooms) {
      if (continues) add(room, head, isPartial ? read_seq : 0);
      else seed(room, head);
    }
    continues = true;
    clockOffset = now - Date.now();
    onFrame();
    delay(null, RESUME_WAIT_MS);
    // A listener may save the changes at the first event, and they must then include the rooms after it.
    for (const room of current) changed?.add(room);
    for (const room of current) advance(room);
  }

  function onFrame(): void {
    frameAt = Date.now() + clockOffset;
  }

  function pause(): void {
    paused = true;
    delays.forEach((timer) => clearTimeout(timer));
    delays.clear();
    queue.clear();
  }

  function onListener(): void {
    if (saved && me) void Promise.resolve().then(() => cursors.forEach(({ room }) => advance(room)));
  }

  function onBehind(room: RoomId): void {
    const cursor = cursors.get(room);
    if (cursor) cursor.behind = true;
  }

  function add(room: RoomId, head: number, floor = 0): void {
    if (cursors.has(room)) return;
    const search = floor && floor >= head ? undefined : { since: frameAt - CLOCK_MARGIN_MS, head };
    cursors.set(room, { room, seq: left.get(room) ?? floor, head, search, failures: 0 });
    left.delete(room);
  }

  function remove(room: RoomId): void {
    const cursor = cursors.get(room);
    if (!cursor) return;
    cursors.delete(room);
    const after = Math.max(cursor.seq, cursor.search?.head ?? 0);
    const received = logOf(room).spans.flatMap(({ events }) => events.filter(({ seq }) => seq > after));
    for (const event of received) emit(cursor, event);
    left.set(room, cursor.seq);
    changed?.add(room);
  }

  function advance(room: RoomId, fetched: readonly Event[] = []): void {
    const cursor = cursors.get(room);
    if (!cursor) return;
    changed?.add(room);
    cursor.head = Math.max(cursor.head, logOf(room).head);
    if (!hasListener() && !saved) Object.assign(cursor, { seq: cursor.head, search: undefined });
    while (!paused && hasListener() && !cursor.search) {
      const next = cursor.seq + 1;
      const event = fetched[next - (fetched[0]?.seq ?? 0)] ?? eventAt(logOf(room), next);
      if (event?.seq !== next) break;
      emit(cursor, event);
    }
    if (needsFetch(cursor)) queue.add(cursor);
    pump();
  }

  function emit(cursor: Cursor, event: Event): void {
    cursor.seq = event.seq;
    changed?.add(cursor.room);
    onEvent(event);
  }

  function needsFetch(cursor: Cursor): boolean {
    if (paused || cursor.fetching || delays.has(cursor) || cursors.get(cursor.room) !== cursor) return false;
    return hasListener() && Boolean(cursor.search || cursor.behind || cursor.seq < cursor.head);
  }

  function pump(): void {
    for (const cursor of queue) {
      if (fetches >= FETCHES_MAX || delays.has(null)) return;
      queue.delete(cursor);
      if (needsFetch(cursor)) void fetchPage(cursor);
    }
  }

  async function fetchPage(cursor: Cursor): Promise<void> {
    const { room, seq, search } = cursor;
    const pagesBefore = pages;
    let events: Event[] | undefined;
    cursor.fetching = true;
    fetches++;
    try {
      const page = await history({ room, limit: PAGE >> halvings, ...(search ? { before: search.before } : { after: seq }) });
      pages++;
      if (halvings) halvings--;
      const isUsable = page.events.length > 0 ? search || page.from === seq + 1 : cursor.behind && page.head === seq;
      if (!isUsable) throw new RequestError('unavailable', 'history is not readable yet');
      if (page.to >= page.head) cursor.behind = false;
      cursor.head = Math.max(cursor.head, page.head);
      cursor.failures = 0;
      const start = cursor.search && findJoin(cursor.search, page, me, seq);
      if (start !== undefined) Object.assign(cursor, { seq: start, search: undefined });
      events = page.events;
    } catch (error) {
      const { code } = error as Partial<RequestError>;
      if (code === 'offline' && halvings < HALVINGS_MAX) halvings++;
      // The page did not fit behind another one, which has arrived since.
      if (code === 'busy' && pages > pagesBefore && !(error as RequestError).retryAfterMs) queue.add(cursor);
      else onFailure(cursor, error as Error);
    }
    cursor.fetching = false;
    fetches--;
    if (events && cursors.get(room) === cursor) advance(room, events);
    else pump();
  }

  function onFailure(cursor: Cursor, error: Error & Partial<RequestError>): void {
    if (paused || cursors.get(cursor.room) !== cursor) return;
    if (++cursor.failures < REFUSALS_MAX || error.temporary !== false) {
      delay(cursor, Math.max(error.retryAfterMs ?? 0, backoff(cursor.failures - 1, Math.random())));
    }
    onError(error);
  }

  function delay(cursor: Cursor | null, ms: number): void {
    clearTimeout(delays.get(cursor));
    const proceed = (): void => {
      delays.delete(cursor);
      if (cursor) advance(cursor.room);
      else pump();
    };
    delays.set(cursor, setTimeout(proceed, ms));
  }

  return { positions, takeChanges, seed, reset, onReady, onFrame, pause, onListener, onBehind, add, remove, advance };
}
