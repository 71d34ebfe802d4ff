// The rooms of one person as this client knows them: heads, logs, markers. Turns what the node says into new values; asks for what is missing.
// Subscribe first (`hello` did), then fill the gap, then merge by seq.

import { orderedDelivery, type Delivery, type PositionChanges, type Positions } from './delivery';
import { Emitter } from './emitter';
import { messageOf, SYSTEM_USER } from './events';
import { eraseRemoved, skipExpired } from './expiry';
import { roleGiven } from './join-search';
import { apply, contiguousSeq, EMPTY_LOG, liveSpan, mergeCompactPage, mergePage, noteHead, sizeOf, spanAt, trim, type RoomLog } from './log';
import { logBudget, type LogBudget } from './log-budget';
import { boundReactions, mergePageTotals, mergeTotals } from './reaction-log';
import { reactionRefresh, type ReactionRefresh } from './reaction-refresh';
import { sharePending } from './retry';
import { indexAt, lastOf, withoutMarks } from './span';
import { advance, raiseRead } from './unread';
import type { Event, HistoryQuery, MessageReactions, OlderUnread, Page, ReadCount, ReadMark, Ready, ReceiptEntry, Resume, RoomId, RoomState, ServerEvent, UserId } from './types';

export interface Room {
  readonly state: RoomState;
  readonly log: RoomLog;
  /** How far others are, as far as it was told. */
  readonly receipts: ReadonlyMap<UserId, { seq: number; delivered: number }>;
  /** In a room of over 100 members: how many others have read and received each of the user's own recent messages, by seq. Needs `Client.show`. */
  readonly readCounts: ReadonlyMap<number, { read: number; delivered: number }>;
  /** How many connections view the room. Current only while `Client.show` names the room. */
  readonly viewers: number;
  /** The seqs of the messages that `trackUnread` leaves out of the unread count. */
  readonly uncounted?: readonly number[];
  /** The part of the unread count that lies before the messages that `uncounted` covers. */
  readonly olderUnread?: OlderUnread;
}

export interface RoomsOptions {
  history: (query: { room: RoomId } & HistoryQuery) => Promise<Page>;
  stateHash: (room: RoomId, from: number, to: number) => Promise<string>;
  /** Fetches a compact page. With this option, spans may leave out events that a timeline does not show. */
  compactHistory?: (room: RoomId, query: HistoryQuery) => Promise<Page>;
  /** Fetches missed events for `event` listeners, without retries. Defaults to `history`. */
  backlog?: RoomsOptions['history'];
  /** Fetches the current totals of messages, which make estimated reaction counts exact. */
  reactionTotals?: (room: RoomId, seqs: number[]) => Promise<MessageReactions[]>;
  /** Where `event` continues. */
  positions?: Positions;
  /** See `ClientOptions`. */
  maxCachedEvents?: number;
}

export interface RoomsEvents {
  change: RoomId;
  removed: RoomId;
  /** Every event of each room, once and in seq order. Missed events are fetched while this has a listener; they do not enter the room's log. */
  event: Event;
  /** An event as it arrives on the socket. Events can repeat or be missing, and none is fetched. */
  live: Event;
  /** Fetching missed events failed. */
  error: Error;
  /** A page of history that was merged. */
  page: Page;
  /** Cached state was void: another data set answers. */
  reset: string;
  mismatch: { room: RoomId; from: number; to: number };
}

export const LOG_EVENTS_MAX = 12_000;
const PAGE = 60;
/** A page with fewer messages is mostly edits and reactions. */
const PAGE_MESSAGES_MIN = 15;
const CATCH_UP_PAGES_MAX = 5;
const CONCURRENT_CATCH_UPS = 8;
const EARLY_EVENTS_MAX = 200;
const READ_COUNTS_MAX = 200;
const NO_AUDIENCE: Omit<Room, 'state' | 'log'> = { receipts: new Map(), readCounts: new Map(), viewers: 0 };

export class Rooms extends Emitter<RoomsEvents> {
  me: UserId = '';
  installation = '';
  /** Whether the user may be in rooms that `all` lacks: see `RecentRooms`. */
  isPartial = false;
  readonly all = new Map<RoomId, Room>();
  /** The `encrypted_since` of every room that was ever seen encrypted. Nothing that the server says removes an entry. */
  readonly encrypted = new Map<RoomId, number>();
  /** Events after this seq may have been missed, and may have changed messages that are loaded. */
  private staleAfter = new Map<RoomId, number>();
  private away = new Set<RoomId>();
  /** Events of unknown rooms. The server subscribes a connection before it sends the room's state, so events can overtake it. */
  private early: Event[] = [];
  private readonly catchUps = Array<Promise<void>>(CONCURRENT_CATCH_UPS).fill(Promise.resolve());
  private readonly options: RoomsOptions;
  private readonly delivery: Delivery;
  private readonly budget: LogBudget;
  private readonly refresh?: ReactionRefresh;
  private readonly evicted = new Set<RoomId>();

  constructor(options: RoomsOptions) {
    super();
    this.options = options;
    this.installation = options.positions?.installation ?? '';
    this.delivery = orderedDelivery({
      history: async (query) => this.noteEncryption(await (options.backlog ?? options.history)(query)),
      logOf: (room) => this.logOf(room),
      hasListener: () => this.hasListener('event'),
      onEvent: (event) => this.emit('event', event),
      onError: (error) => this.emit('error', error),
      saved: options.positions,
    });
    // The newest event stays, because `hello` resumes after it.
    const evictable = (room: RoomId) => Math.max(0, sizeOf(this.logOf(room)) - 1);
    this.budget = logBudget(evictable, (room) => {
      this.evicted.add(room);
      this.change(room, (was) => ({ ...was, log: trim(was.log, 1, was.log.head) }));
    }, options.maxCachedEvents);
    this.refresh = options.reactionTotals && reactionRefresh({
      shownLog: (room) => (this.budget.isRetained(room) ? this.all.get(room)?.log : undefined),
      fetch: options.reactionTotals,
      onTotals: (room, entries) => this.setReactions(room, entries),
    });
  }

  /** Adds a listener, and returns a function that removes it. */
  override on<Name extends keyof RoomsEvents>(name: Name, listener: (value: RoomsEvents[Name]) => void): () => void {
    if (name === 'event') this.delivery.onListener();
    return super.on(name, listener);
  }

  /** How far `event` has got. Inside a listener, this includes the current event. */
  get positions(): Positions {
    return { installation: this.installation, rooms: this.delivery.positions() };
  }

  /** See `Client.takePositionChanges`. */
  takePositionChanges(): PositionChanges {
    return { installation: this.installation, rooms: this.delivery.takeChanges() };
  }

  /** Exempts the logs of these rooms from `maxCachedEvents` and keeps their reaction counts exact, until the returned function is called. */
  retain(...rooms: RoomId[]): () => void {
    const release = this.budget.retain(rooms);
    for (const room of rooms) this.refresh?.check(room);
    return release;
  }

  /** The connection has ended: `event` pauses until the next `greet`. */
  pause(): void {
    this.delivery.pause();
    this.refresh?.setOnline(false);
  }

  /** What `hello` claims to have, the most recently active room first. A shortened `ready` needs `withEmptyLogs` to list every room. */
  resume(withEmptyLogs: boolean = false): Resume[] {
    return [...this.all.values()].filter((room) => withEmptyLogs || room.log.spans.length > 0).sort((a, b) => b.state.at - a.state.at).map(({ state, log }) => ({ room: state.room, seq: log.spans.length > 0 ? contiguousSeq(log) : state.head }));
  }

  /** Cached rooms, before the first connection. */
  restore(installation: string, me: UserId, rooms: { state: RoomState; log: RoomLog }[]): void {
    this.installation = installation;
    this.me = me;
    for (const { state, log } of rooms) {
      if (!this.all.has(state.room)) this.put(state.room, { ...NO_AUDIENCE, state, log });
      if (!log.spans[0]) continue;
      this.staleAfter.set(state.room, lastOf(log.spans[0]));
      this.delivery.seed(state.room, contiguousSeq(log));
    }
  }

  /** A hello was answered. Rooms that are not named any more are gone. */
  greet(ready: Ready): void {
    if (this.installation && this.installation !== ready.installation) this.reset(ready.installation);
    this.installation = ready.installation;
    this.me = ready.user;
    this.early = [];
    this.refresh?.setOnline(true);
    const named = new Set(ready.rooms.map((state) => state.room));
    // A room with a saved position was lost while no client was running, unless `ready` is shortened.
    const known = new Set([...this.all.keys(), ...(this.isPartial ? [] : Object.keys(this.delivery.positions()))]);
    for (const room of known) if (!named.has(room)) this.remove(room);
    for (const state of ready.rooms) {
      const before = this.all.get(state.room);
      if (before && state.head - contiguousSeq(before.log) > 100) this.away.add(state.room);
      this.take(state, { viewers: 0 });
      this.refresh?.check(state.room);
    }
    this.delivery.onReady(ready, this.isPartial);
  }

  hear(said: ServerEvent): void {
    if ('event' in said) this.onEvent(said.event);
    else if ('room' in said) this.adopt(said.room);
    else if ('gap' in said) this.note(said.gap.room, said.gap.to);
    else if ('behind' in said) this.onBehind(said.behind.room, said.behind.head);
    else if ('read' in said) this.onRead(said.read.room, said.read.marks);
    else if ('read_counts' in said) this.change(said.read_counts.room, (room) => ({ ...room, readCounts: raiseCounts(room.readCounts, said.read_counts.counts) }));
    else if ('viewers' in said) this.change(said.viewers.room, (room) => ({ ...room, viewers: said.viewers.count }));
    else if ('signal' in said && said.signal.user === SYSTEM_USER && said.signal.kind === 'expired') this.change(said.signal.room, (room) => ({ ...room, state: skipExpired(room.state, said.signal.data) }));
    else if ('draft' in said) this.setDraft(said.draft.room, said.draft.text);
    this.delivery.onFrame();
    this.budget.enforce();
  }

  /** Loads a page once, however many ask. Resolves when it is merged. */
  async load(room: RoomId, query: HistoryQuery, keep = 0): Promise<void> {
    this.budget.onRead(room);
    await this.page({ room, limit: PAGE, ...query }, keep);
  }

  /** Like `load`. With `compactHistory` it also reaches the messages beyond a long run of edits or reactions. */
  async loadMessages(room: RoomId, query: HistoryQuery, keep = 0): Promise<void> {
    this.budget.onRead(room);
    const page = await this.page({ room, limit: PAGE, ...query }, keep);
    const more = (query.after === undefined && page.from > 1) || (query.before === undefined && page.to < page.head);
    if (!more || page.events.filter(messageOf).length >= PAGE_MESSAGES_MIN) return;
    const compact = await this.options.compactHistory?.(room, { limit: PAGE, ...query });
    if (compact) this.merge(room, compact, mergeCompactPage, keep);
  }

  /** The newest page and a hole behind it, if small: what opening a room needs. Messages loaded before a gap are brought up to date. */
  async freshen(room: RoomId): Promise<void> {
    const log = this.all.get(room)?.log;
    if (!log) return;
    this.budget.onRead(room);
    const known = contiguousSeq(log);
    if (known > 0 && known < log.head && log.head - known <= PAGE * CATCH_UP_PAGES_MAX) await this.catchUp(room, log.head);
    else if (!liveSpan(log)) await this.loadMessages(room, {});
    if (this.evicted.has(room)) await this.loadMessages(room, {});
    this.evicted.delete(room);
    await this.reachMessages(room, liveSpan(log) ? 1 : PAGE_MESSAGES_MIN);
    await this.revalidate(room, log);
  }

  /** Extends the live span back past joins until it covers `wanted` messages. Without `compactHistory` it stops when the log is full. */
  private async reachMessages(room: RoomId, wanted: number, previous = 1): Promise<void> {
    const log = this.logOf(room);
    const live = liveSpan(log);
    const first = live?.events[0];
    const older = first ? first.ordinal - (messageOf(first) ? 1 : 0) : 0;
    if (!live || !older || live.from === previous || log.ordinal - older >= wanted) return;
    await this.loadMessages(room, { before: live.from, limit: 200 }, log.head);
    await this.reachMessages(room, wanted, live.from);
  }

  /** Fetches the messages of `old` again, for their current marks, unless every event since the gap has arrived. */
  private async revalidate(room: RoomId, old: RoomLog): Promise<void> {
    const after = this.staleAfter.get(room);
    const live = liveSpan(this.logOf(room));
    if (after === undefined) return;
    if (!live || live.events.length - indexAt(live, after + 1) < lastOf(live) - after) {
      let done = 0;
      for (const { seq } of old.spans.flatMap((span) => span.events.filter(messageOf))) {
        if (seq > done) done = (await this.page({ room, limit: 200, after: seq - 1 }, old.head)).to;
      }
    }
    this.staleAfter.delete(room);
  }

  private readonly page = sharePending((query: { room: RoomId } & HistoryQuery, keep: number) => this.options.history(query).then((page) => {
    this.merge(query.room, page, mergePage, keep);
    return page;
  }));

  private merge(room: RoomId, page: Page, merge: typeof mergePage, keep: number): void {
    this.noteEncryption(page);
    const events = [...page.events, ...page.marks];
    this.change(room, (was) => ({ ...was, log: this.settled(merge(mergePageTotals(was.log, page, this.me), page), events, keep || page.from) }));
    this.refresh?.check(room);
    this.emit('page', page);
    this.delivery.advance(room);
    this.budget.enforce();
  }

  private noteEncryption(page: Page): Page {
    const enabled = page.events.find(({ body }) => typeof body !== 'string' && 'encryption_enabled' in body);
    if (enabled && !this.encrypted.has(enabled.room)) this.encrypted.set(enabled.room, enabled.seq);
    return page;
  }

  /** Erases what `events` removed, and bounds the log. Where spans may be compact, edits and reactions are evicted before messages. */
  private settled(merged: RoomLog, events: readonly Event[], keep: number): RoomLog {
    const log = boundReactions(eraseRemoved(merged, events), events, this.me);
    const trimmed = trim(log, LOG_EVENTS_MAX, keep);
    return trimmed === log || !this.options.compactHistory ? trimmed : trim({ ...log, spans: log.spans.map(withoutMarks) }, LOG_EVENTS_MAX, keep);
  }

  private logOf(room: RoomId): RoomLog {
    return this.all.get(room)?.log ?? EMPTY_LOG;
  }

  private noteGap(room: RoomId, head: number): void {
    const known = contiguousSeq(this.logOf(room));
    if (known > 0 && known < head && !this.staleAfter.has(room)) this.staleAfter.set(room, known);
  }

  raise(room: RoomId, seq: number, ordinal: number): void {
    this.change(room, (was) => ({ ...was, state: { ...raiseRead(was.state, seq, ordinal), unread_from: undefined } }));
  }

  setUnreadFrom(room: RoomId, from: number | undefined): void {
    this.change(room, (was) => ({ ...was, state: { ...was.state, unread_from: from } }));
  }

  /** Called by `trackUnread`. */
  setUncounted(room: RoomId, uncounted: readonly number[]): void {
    this.change(room, (was) => ({ ...was, uncounted }));
  }

  /** Called by `trackUnread`. */
  setOlderUnread(room: RoomId, olderUnread: OlderUnread | undefined): void {
    this.change(room, (was) => ({ ...was, olderUnread }));
  }

  setDraft(room: RoomId, text: string): void {
    this.change(room, (was) => ({ ...was, state: { ...was.state, draft: text } }));
  }

  /** Takes the `reactions` of a page that was fetched elsewhere, such as a thread's, so that they are kept current too. */
  setReactions(room: RoomId, entries: readonly MessageReactions[]): void {
    this.change(room, (was) => ({ ...was, log: mergeTotals(was.log, entries, this.me) }));
    this.refresh?.check(room);
  }

  setReceipts(room: RoomId, entries: ReceiptEntry[]): void {
    this.onRead(room, entries.map((entry) => ({ ...entry, ordinal: 0 })));
  }

  /** Adds a room. For one that `ready` left out, `RecentRooms` passes `floor`, after which `event` continues, and repeats its early events. */
  adopt(state: RoomState, floor?: number): void {
    const newer = this.early.filter(({ room, seq }) => floor === undefined && room === state.room && seq > state.head);
    this.early = this.early.filter(({ room }) => room !== state.room);
    this.take(state);
    this.delivery.add(state.room, state.head, floor);
    for (const event of newer) this.onEvent(event);
    this.delivery.advance(state.room);
  }

  private onEvent(event: Event): void {
    const was = this.all.get(event.room);
    if (!was) {
      this.early = [...this.early, event].slice(-EARLY_EVENTS_MAX);
      return;
    }
    // A removal below the head that the server reported for this member has been undone since.
    if (roleGiven(event, this.me) === null && event.seq >= was.state.head) return this.remove(event.room);
    const state = advance(was.state, event, this.me);
    this.noteGap(event.room, event.seq - 1);
    const log = this.settled(apply(was.log, event), [event], event.seq);
    this.put(event.room, { ...was, state, log });
    if (log.marks !== was.log.marks) this.refresh?.check(event.room);
    this.emit('live', event);
    this.delivery.advance(event.room);
    if (was.log.spans.length > 0 && !spanAt(log, event.seq - 1) && event.seq > 1) this.mend(event.room);
    else if (this.away.has(event.room) && log.head === event.seq) void this.check(event.room);
  }

  /** A live event that does not follow the last one: a small hole is filled at once, a large one when somebody looks. */
  private mend(room: RoomId): void {
    const [before, last] = this.logOf(room).spans.slice(-2);
    if (!before || !last) return;
    const end = lastOf(before) + 1;
    if (last.from - end <= PAGE) void this.page({ room, limit: PAGE, after: end - 1 }, 0).catch(() => undefined);
  }

  /** Thousands of rooms can fall behind at once. They take turns, so that their requests do not overflow the connection's queue. */
  private onBehind(room: RoomId, head: number): void {
    this.delivery.onBehind(room);
    this.note(room, head);
    this.catchUps.push(this.catchUps.shift()!.then(() => this.catchUp(room, head)).catch(() => undefined));
  }

  private async catchUp(room: RoomId, head: number): Promise<void> {
    this.note(room, head);
    for (let page = 0; page < CATCH_UP_PAGES_MAX; page++) {
      const log = this.all.get(room)?.log;
      // The head in `behind` can be stale, and only a page makes the server resume live events.
      if (!log || (page > 0 && log.head <= contiguousSeq(log))) return;
      const known = contiguousSeq(log);
      if (known === 0 || log.head - known > PAGE * CATCH_UP_PAGES_MAX) break;
      await this.page({ room, limit: 200, after: known }, 0);
    }
    await this.page({ room, limit: PAGE }, 0);
  }

  /** After a long absence: the node's hash of the newest events against ours. A mismatch drops what was cached and reads anew. */
  private async check(room: RoomId): Promise<void> {
    this.away.delete(room);
    const span = liveSpan(this.logOf(room));
    // The check needs Web Crypto, which plain-HTTP origins and React Native lack. MessagePack needs `TextDecoder`.
    if (!span?.events[1] || !globalThis.crypto?.subtle || !globalThis.TextDecoder) return;
    const range = await (await import('./fold-check')).findMismatch(room, span.events, this.options.stateHash);
    if (!range) return;
    this.emit('mismatch', range);
    this.change(room, (was) => ({ ...was, log: { ...EMPTY_LOG, head: was.log.head, ordinal: was.log.ordinal } }));
    await this.page({ room, limit: PAGE }, 0).catch(() => undefined);
  }

  private take(state: RoomState, reset?: Partial<Room>): void {
    this.noteGap(state.room, state.head);
    const was = this.all.get(state.room);
    const log = noteHead(was?.log ?? EMPTY_LOG, state.head, state.ordinal);
    this.put(state.room, { ...NO_AUDIENCE, ...was, ...reset, state: was ? newest(was.state, state) : state, log });
  }

  private note(room: RoomId, head: number): void {
    this.noteGap(room, head);
    this.change(room, (was) => ({ ...was, log: noteHead(was.log, head, was.log.ordinal) }));
    this.delivery.advance(room);
  }

  private onRead(room: RoomId, marks: ReadMark[]): void {
    this.change(room, (was) => {
      let { state } = was;
      const receipts = new Map(was.receipts);
      for (const mark of marks) {
        if (mark.user === this.me) {
          // One that tells all members how far we are says nothing of ordinals; the one for our own devices does.
          if (!mark.ordinal && mark.unread_from === undefined) continue;
          state = { ...raiseRead(state, mark.seq ?? 0, mark.ordinal ?? 0), unread_from: mark.unread_from };
          continue;
        }
        const known = receipts.get(mark.user) ?? { seq: 0, delivered: 0 };
        const seq = Math.max(known.seq, mark.seq ?? 0);
        receipts.set(mark.user, { seq, delivered: Math.max(known.delivered, mark.delivered ?? 0, seq) });
      }
      return { ...was, state, receipts };
    });
  }

  private reset(installation: string): void {
    this.delivery.reset();
    for (const room of [...this.all.keys()]) this.remove(room);
    this.emit('reset', installation);
  }

  private change(room: RoomId, with_: (was: Room) => Room): void {
    const was = this.all.get(room);
    if (was) this.put(room, with_(was));
  }

  private put(id: RoomId, room: Room): void {
    const since = this.encrypted.get(id) ?? room.state.encrypted_since;
    if (since) this.encrypted.set(id, since);
    this.all.set(id, since === room.state.encrypted_since ? room : { ...room, state: { ...room.state, encrypted_since: since } });
    this.budget.update(id);
    this.emit('change', id);
  }

  private remove(room: RoomId): void {
    this.delivery.remove(room);
    this.all.delete(room);
    this.budget.update(room);
    this.evicted.delete(room);
    this.away.delete(room);
    this.staleAfter.delete(room);
    this.emit('removed', room);
  }
}

function raiseCounts(known: Room['readCounts'], counts: readonly ReadCount[]): Room['readCounts'] {
  const all = new Map(known);
  for (const { seq, read, delivered } of counts) {
    const was = all.get(seq);
    all.set(seq, { read: Math.max(read, was?.read ?? 0), delivered: Math.max(delivered, was?.delivered ?? 0) });
  }
  return new Map([...all].sort((a, b) => a[0] - b[0]).slice(-READ_COUNTS_MAX));
}

/** What the node says wins, but a marker never falls back. */
function newest(was: RoomState, now: RoomState): RoomState {
  const mentions = now.head >= was.head ? now.mentions : was.mentions;
  return raiseRead({ ...now, mentions, head: Math.max(was.head, now.head), ordinal: Math.max(was.ordinal, now.ordinal), at: Math.max(was.at, now.at) }, was.read_seq, was.read_ordinal);
}
