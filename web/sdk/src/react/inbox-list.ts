// The pages of an inbox that one component has loaded. Events reload the first page, because they move their room to the top.

import { backoff } from '../backoff';
import type { Client } from '../client';
import type { RequestError } from '../codes';
import { InboxApi, type InboxFilter } from '../inbox';
import type { InboxPage, InboxRoom, RoomId } from '../types';
import { unreadCount } from '../unread-tracker';
import { coalesce, RENDER_INTERVAL_MS } from './scheduling';
import { reuse } from './snapshots';

/** What `useInbox` returns. */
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

const RELOAD_INTERVAL_MS = 1_000;

export class InboxList {
  private readonly client: Client;
  private readonly filter: InboxFilter;
  private page?: InboxPage;
  private error: Error | null = null;
  private failures = 0;
  /** Rooms with events since the last reload began. Their loaded rows are out of date. */
  private readonly touched = new Set<RoomId>();
  /** Requests run one at a time, so that each continues from the previous one's result. */
  private queue = Promise.resolve();
  private isReloadQueued = false;
  private listener?: () => void;
  private retryTimer?: ReturnType<typeof setTimeout>;
  private snapshot: InboxState;
  private readonly scheduleReload = coalesce(() => this.queueReload(), RELOAD_INTERVAL_MS);
  private readonly scheduleRender = coalesce(() => this.render(), RENDER_INTERVAL_MS);

  constructor(client: Client, filter: InboxFilter) {
    this.client = client;
    this.filter = filter;
    this.snapshot = { rooms: [], loading: true, error: null, hasMore: false, loadMore: () => this.loadMore() };
  }

  readonly get = (): InboxState => this.snapshot;

  readonly subscribe = (listener: () => void): (() => void) => {
    const { client } = this;
    this.listener = listener;
    const listeners = [
      client.on('ready', this.scheduleReload),
      client.on('said', (frame) => {
        const moved = 'event' in frame ? frame.event : 'room' in frame ? frame.room : 'behind' in frame ? frame.behind : undefined;
        if (!moved) return;
        this.touched.add(moved.room);
        this.scheduleReload();
      }),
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
    try {
      this.page = withFirstPage(this.page, await this.fetchNewest(), touched);
      this.failures = 0;
    } catch (error) {
      for (const room of touched) this.touched.add(room);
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
      const older = await this.fetchPage(cursor);
      this.page = withNextPage(this.page, older);
    });
  }

  /** The first page, and further ones until they reach the loaded rows or replace them all, so that a reload does not shorten the list. */
  private async fetchNewest(): Promise<InboxPage> {
    const loaded = this.page?.rooms ?? [];
    let page = await this.fetchPage();
    while (page.cursor && page.rooms.length < loaded.length && page.rooms[page.rooms.length - 1]!.at > loaded[0]!.at) {
      page = withNextPage(page, await this.fetchPage(page.cursor));
    }
    return page;
  }

  /** Skips the empty pages that a filter can produce. */
  private async fetchPage(cursor?: string): Promise<InboxPage> {
    const page = await new InboxApi(this.client.auth.ask).list({ ...this.filter, cursor });
    return page.rooms.length === 0 && page.cursor ? this.fetchPage(page.cursor) : page;
  }

  private enqueue(request: () => Promise<void>): Promise<void> {
    const finish = (error: Error | null): void => {
      this.error = error;
      this.render();
    };
    return (this.queue = this.queue.then(request).then(() => finish(null), finish));
  }

  private render(): void {
    const { page, error, snapshot } = this;
    const shown = new Map(snapshot.rooms.map((row) => [row.room, row]));
    const current = (page?.rooms ?? []).map((row) => reuse(shown.get(row.room), this.withLocalUnread(row)));
    const rooms = reuse(snapshot.rooms, this.filter.unread ? current.filter(({ unread }) => unread) : current);
    this.snapshot = reuse(snapshot, { ...snapshot, rooms, loading: !page && !error, error, hasMore: Boolean(page?.cursor) });
    if (this.snapshot !== snapshot) this.listener?.();
  }

  /** Reading a room is no event, so the client's own count applies once its state differs from the row's. */
  private withLocalUnread(row: InboxRoom): InboxRoom {
    const room = this.client.rooms.all.get(row.room);
    if (!room || room.state.head < row.head) return row;
    const { head, read_seq, unread_from } = room.state;
    return head > row.head || read_seq > row.read_seq || unread_from !== row.unread_from ? { ...row, unread: unreadCount(room) } : row;
  }
}

function withNextPage({ rooms }: InboxPage, next: InboxPage): InboxPage {
  const listed = new Set(rooms.map(({ room }) => room));
  return { ...next, rooms: [...rooms, ...next.rooms.filter(({ room }) => !listed.has(room))] };
}

/** Keeps the older rows of `loaded` only if `first` reaches back to them, so that the list has no gap. */
function withFirstPage(loaded: InboxPage | undefined, first: InboxPage, touched: ReadonlySet<RoomId>): InboxPage {
  const [newest, oldest] = [loaded?.rooms[0], first.rooms[first.rooms.length - 1]];
  if (!loaded || !newest || !oldest || !first.cursor || oldest.at > newest.at) return first;
  const listed = new Set(first.rooms.map(({ room }) => room));
  const older = loaded.rooms.filter(({ room, at }) => at <= oldest.at && !listed.has(room) && !touched.has(room));
  return older.length > 0 ? { ...loaded, rooms: [...first.rooms, ...older] } : first;
}
