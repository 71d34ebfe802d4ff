// The pages of an inbox that one component has loaded. An event updates its room's row, or else reloads the first page, to which it moves
// the room. Other changes leave a room in its place, so they reload the pages down to there.

import { backoff } from '../backoff';
import type { Client } from '../client';
import type { RequestError } from '../codes';
import { SYSTEM_USER } from '../events';
import { InboxApi, watchInbox, type InboxFilter } from '../inbox';
import type { Event, InboxPage, InboxRoom, RoomId, RoomState } from '../types';
import { unreadCount } from '../unread-tracker';
import { applyToRow } from './inbox-row';
import { ProfileStore } from './profiles';
import { storeOf } from './provider';
import { coalesce, RENDER_INTERVAL_MS } from './scheduling';
import { reuse } from './snapshots';

/** The list that `useInbox` returns. */
export interface InboxState {
  /** The most recently active first. */
  readonly rooms: readonly InboxRoom[];
  /** True until the first page has arrived or failed. */
  readonly loading: boolean;
  /** Why the latest request failed. Temporary failures of the first page are retried. */
  readonly error: Error | null;
  /** Whether `loadMore` may find further rooms. */
  readonly hasMore: boolean;
  /** Appends a page of rooms. It never rejects: a failure sets `error`. */
  readonly loadMore: () => Promise<void>;
}

/** The actions that `useInbox` returns. Each resolves when the list has been reloaded, and rejects if the server refuses it. */
export interface InboxActions {
  /** Hides a room on all of the user's devices until its next message. */
  readonly hide: (room: RoomId) => Promise<void>;
  /** Returns a hidden room to the inbox. */
  readonly unhide: (room: RoomId) => Promise<void>;
}

/** A room's place in the server's order. */
type Position = Pick<InboxRoom, 'at' | 'room'>;

const END: Position = { at: 0, room: '' };
const RELOAD_INTERVAL_MS = 1_000;

export class InboxList {
  private readonly client: Client;
  private readonly api: InboxApi;
  private readonly filter: InboxFilter;
  private page?: InboxPage;
  private error: Error | null = null;
  private failures = 0;
  /** Rooms with events since the last reload began. Their loaded rows are out of date. */
  private readonly touched = new Set<RoomId>();
  /** The last place at which a room has changed without an event since the last reload began. */
  private oldestChange?: Position;
  /** Requests run one at a time, so that each continues from the previous one's result. */
  private queue = Promise.resolve();
  /** Events that arrive during a request wait for its response, which may be older than they are. */
  private deferred?: Event[];
  private isReloadQueued = false;
  private listener?: () => void;
  private retryTimer?: ReturnType<typeof setTimeout>;
  private snapshot: InboxState & InboxActions;
  private readonly scheduleReload = coalesce(() => this.queueReload(), RELOAD_INTERVAL_MS);
  private readonly scheduleRender = coalesce(() => this.render(), RENDER_INTERVAL_MS);

  constructor(client: Client, filter: InboxFilter) {
    this.client = client;
    this.api = new InboxApi(client.auth.ask);
    this.filter = filter;
    this.snapshot = {
      rooms: [],
      loading: true,
      error: null,
      hasMore: false,
      loadMore: () => this.loadMore(),
      hide: (room) => this.reloadAfter(this.api.hide(room, this.stateOf(room)?.ordinal), room),
      unhide: (room) => this.reloadAfter(this.api.unhide(room), room),
    };
  }

  readonly get = (): InboxState & InboxActions => this.snapshot;

  readonly subscribe = (listener: () => void): (() => void) => {
    const { client } = this;
    this.listener = listener;
    const listeners = [
      watchInbox(client, (room) => {
        this.markChanged(room);
        this.scheduleReload();
      }),
      client.on('said', (frame) => {
        if ('event' in frame) this.onEvent(frame.event);
        else if ('room' in frame) this.reloadFor(frame.room.room);
        else if ('behind' in frame) this.reloadFor(frame.behind.room);
        else if ('signal' in frame && frame.signal.user === SYSTEM_USER && frame.signal.kind === 'profile')
          this.onProfile(frame.signal.data);
      }),
      storeOf(client, ProfileStore).profiles.on('fetched', this.scheduleRender),
      client.rooms.on('change', (room) => {
        this.scheduleRender();
        // Marking a room as unread is no event. The delay lets the mark reach the server.
        if (this.lacksMarkedRoom(room)) setTimeout(this.scheduleReload, RELOAD_INTERVAL_MS);
      }),
      client.rooms.on('removed', (room) => {
        this.page &&= { ...this.page, rooms: this.page.rooms.filter((row) => row.room !== room) };
        this.scheduleRender();
      }),
    ];
    this.scheduleReload();
    return () => {
      this.listener = undefined;
      clearTimeout(this.retryTimer);
      for (const remove of listeners) remove();
    };
  };

  private onEvent(event: Event): void {
    if (this.deferred) return void this.deferred.push(event);
    const row = this.page?.rooms.find(({ room }) => room === event.room);
    // A message takes its room out of the hidden ones.
    const next = row && !this.filter.hidden && applyToRow(row, event);
    if (!next || !this.page) return this.reloadFor(event.room);
    const rooms = this.page.rooms.map((each) => (each === row ? next : each));
    this.page = { ...this.page, rooms: rooms.sort((a, b) => (isOlder(a, b) ? 1 : -1)) };
    this.scheduleRender();
  }

  private onProfile(user: string): void {
    const rows = this.page?.rooms.filter(({ participants }) => participants.some((each) => each.user === user)) ?? [];
    for (const { room } of rows) this.markChanged(room);
    if (rows.length > 0) this.scheduleReload();
  }

  private reloadFor(room: RoomId): void {
    this.touched.add(room);
    this.scheduleReload();
  }

  /** The newer of the loaded row and the connection's state. The row wins a tie, because only its `at` follows imported history. */
  private stateOf(room: RoomId): RoomState | undefined {
    const live = this.client.rooms.all.get(room)?.state;
    const row = this.page?.rooms.find((each) => each.room === room);
    return live && (!row || live.head > row.head) ? live : row;
  }

  /** Without a room, or for an unknown one, every loaded row is reloaded. */
  private markChanged(room: RoomId | undefined): void {
    this.oldestChange = older((room ? this.stateOf(room) : undefined) ?? END, this.oldestChange);
  }

  private async reloadAfter(request: Promise<void>, room: RoomId): Promise<void> {
    await request;
    this.markChanged(room);
    await this.enqueue(() => this.reload());
  }

  private lacksMarkedRoom(room: RoomId): boolean {
    if (!this.filter.unread || this.client.rooms.all.get(room)?.state.unread_from == null) return false;
    return !this.page?.rooms.some((row) => row.room === room);
  }

  private queueReload(): void {
    if (this.isReloadQueued) return;
    this.isReloadQueued = true;
    void this.enqueue(() => this.reload());
  }

  private async reload(): Promise<void> {
    this.isReloadQueued = false;
    clearTimeout(this.retryTimer);
    if (!this.listener) return;
    const touched = new Set(this.touched);
    this.touched.clear();
    const { oldestChange } = this;
    this.oldestChange = undefined;
    const reach = older(this.page?.rooms[0] ?? END, oldestChange);
    try {
      const newest = await this.fetchNewest(reach);
      this.page = withFirstPage(this.page, newest, reach, touched);
      this.failures = 0;
    } catch (error) {
      for (const room of touched) this.touched.add(room);
      if (oldestChange) this.oldestChange = older(oldestChange, this.oldestChange);
      const { temporary, retryAfterMs = 0 } = error as Partial<RequestError>;
      if (temporary) this.retryTimer = setTimeout(this.scheduleReload, Math.max(retryAfterMs, backoff(this.failures++, Math.random())));
      throw error;
    }
  }

  private loadMore(): Promise<void> {
    const cursor = this.page?.cursor;
    return this.enqueue(async () => {
      // A second call for the same page does nothing.
      if (!cursor || cursor !== this.page?.cursor) return;
      const next = await this.fetchPage(cursor);
      this.page = withNextPage(this.page, next);
    });
  }

  /** The first page, and further ones until they include `reach` or replace all loaded rows, so that a reload does not shorten the list. */
  private async fetchNewest(reach: Position): Promise<InboxPage> {
    const loaded = this.page?.rooms ?? [];
    let page = await this.fetchPage();
    while (page.cursor && page.rooms.length < loaded.length && isOlder(reach, page.rooms[page.rooms.length - 1]!)) {
      page = withNextPage(page, await this.fetchPage(page.cursor));
    }
    return page;
  }

  /** Skips the empty pages that a filter can produce. */
  private async fetchPage(cursor?: string): Promise<InboxPage> {
    const page = await this.api.list({ ...this.filter, cursor });
    return page.rooms.length === 0 && page.cursor ? this.fetchPage(page.cursor) : page;
  }

  private enqueue(request: () => Promise<void>): Promise<void> {
    const finish = (error: Error | null): void => {
      const events = this.deferred ?? [];
      this.deferred = undefined;
      for (const event of events) this.onEvent(event);
      this.error = error;
      this.render();
    };
    const started = this.queue.then(() => (this.deferred = []));
    return (this.queue = started.then(request).then(() => finish(null), finish));
  }

  private render(): void {
    this.page &&= { ...this.page, rooms: this.page.rooms.map((row) => this.withAuthor(row)) };
    const { page, error, snapshot } = this;
    const shown = new Map(snapshot.rooms.map((row) => [row.room, row]));
    const current = (page?.rooms ?? []).map((row) => reuse(shown.get(row.room), this.withLocalUnread(row)));
    const rooms = reuse(snapshot.rooms, this.filter.unread ? current.filter(({ unread }) => unread) : current);
    this.snapshot = reuse(snapshot, { ...snapshot, rooms, loading: !page && !error, error, hasMore: Boolean(page?.cursor) });
    if (this.snapshot !== snapshot) this.listener?.();
  }

  /** In a large room, the author of a new message may not be among the row's participants. */
  private withAuthor(row: InboxRoom): InboxRoom {
    const last = row.last_message;
    if (!last || last.author || last.user === SYSTEM_USER) return row;
    const { profiles } = storeOf(this.client, ProfileStore);
    profiles.load(last.user);
    const found = profiles.get(last.user);
    return found ? { ...row, last_message: { ...last, author: { user: found.id, name: found.name, display: found.display } } } : row;
  }

  /** Reading a room is no event, so the client's own count applies once its state differs from the row's. */
  private withLocalUnread(row: InboxRoom): InboxRoom {
    const room = this.client.rooms.all.get(row.room);
    if (!room || room.state.head < row.head) return row;
    if (row.unread === undefined) return { ...row, ...room.state, mentions: room.state.mentions, unread: unreadCount(room) };
    const { head, read_seq, unread_from } = room.state;
    return head > row.head || read_seq > row.read_seq || unread_from !== row.unread_from ? { ...row, unread: unreadCount(room) } : row;
  }
}

function isOlder(a: Position, b: Position): boolean {
  return a.at < b.at || (a.at === b.at && a.room < b.room);
}

function older(a: Position, b: Position | undefined): Position {
  return b && isOlder(b, a) ? b : a;
}

function withNextPage({ rooms }: InboxPage, next: InboxPage): InboxPage {
  const listed = new Set(rooms.map(({ room }) => room));
  return { ...next, rooms: [...rooms, ...next.rooms.filter(({ room }) => !listed.has(room))] };
}

/** Keeps the older rows of `loaded` only if `first` extends to `reach`, so that the list has no gap and no outdated row. */
function withFirstPage(loaded: InboxPage | undefined, first: InboxPage, reach: Position, touched: ReadonlySet<RoomId>): InboxPage {
  const oldest = first.rooms[first.rooms.length - 1];
  if (!loaded || !oldest || !first.cursor || isOlder(reach, oldest)) return first;
  const listed = new Set(first.rooms.map(({ room }) => room));
  const kept = loaded.rooms.filter((row) => isOlder(row, oldest) && !listed.has(row.room) && !touched.has(row.room));
  return kept.length > 0 ? { ...loaded, rooms: [...first.rooms, ...kept] } : first;
}
