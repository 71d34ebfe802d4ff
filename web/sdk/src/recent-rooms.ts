// Lets a client start with its recent rooms only, and loads the others when they become active or are asked for.

import { backoff } from './backoff';
import type { Client } from './client';
import { RequestError } from './codes';
import { limitConcurrency } from './concurrency';
import { roleGiven } from './join-search';
import { retry, sharePending } from './retry';
import type { InboxPage, InboxRoom, RoomId, RoomState, ServerEvent } from './types';

const LOADS_MAX = 4;
/** The frames that wait for one room's state. Events beyond that are fetched from history. */
const HELD_MAX = 200;

/**
 * Pass it to one client as `recentRooms`. `client.rooms` then starts with the `count` most recently active rooms, the workspaces, and
 * every room with unread messages or a draft. Any other room is added with its next event.
 */
export class RecentRooms {
  readonly count: number;
  /** What the connection appends to the socket's URL. */
  readonly query: string;
  private client?: Client;
  private readonly held = new Map<RoomId, ServerEvent[]>();
  /** Rooms that the user has left. A response that was in flight must not add them again. */
  private readonly left = new Set<RoomId>();
  private readonly limit = limitConcurrency(LOADS_MAX);
  private cursor?: string;
  /** Counts connections, because a response from before `ready` may be outdated. */
  private generation = 0;

  constructor(count: number) {
    if (!Number.isInteger(count) || count < 0) throw new RangeError('`count` must be a whole number of rooms');
    this.count = count;
    this.query = `&recent=${count}`;
  }

  /** Called by the client. */
  attach(client: Client): void {
    if (this.client) throw new Error('each client needs a `RecentRooms` of its own');
    this.client = client;
    client.connection.on('ready', () => {
      client.rooms.isPartial = true;
      this.held.clear();
      this.left.clear();
      this.cursor = undefined;
      this.generation++;
    });
    client.on('said', (frame) => this.onFrame(client, frame));
  }

  /** Adds a room to `client.rooms`, unless it is there or the user is not a member. `client.show` and `client.create` do so themselves. */
  async load(room: RoomId): Promise<void> {
    const { client } = this;
    while (client?.rooms.isPartial && !client.rooms.all.has(room)) {
      if (await this.fetchRoom(room, client)) return;
    }
  }

  /** Adds the next page of the inbox to `client.rooms`, and returns whether more follow. It starts again after a reconnect. */
  async loadMore(limit: number = 200): Promise<boolean> {
    const { client, cursor, generation } = this;
    if (!client?.ready) throw new RequestError('offline', 'the client has not connected yet');
    const page = await retry(() => client.auth.ask<InboxPage>('/v1/inbox', { query: { cursor, limit } }));
    if (generation !== this.generation) return true;
    for (const row of page.rooms) this.adopt(client, stateOf(row));
    this.cursor = page.cursor ?? cursor;
    return page.cursor !== undefined;
  }

  /** Resolves with false if the client has reconnected meanwhile. */
  private readonly fetchRoom = sharePending(async (room: RoomId, client: Client): Promise<boolean> => {
    const { generation } = this;
    try {
      const state = await this.limit(async () => (client.rooms.all.has(room) ? undefined : retry(() => client.rest.room(room))));
      if (state && generation === this.generation) this.adopt(client, stateOf(state));
    } catch (error) {
      if (!(error instanceof RequestError) || error.code !== 'not_found') throw error;
    }
    return generation === this.generation;
  });

  private onFrame(client: Client, frame: ServerEvent): void {
    if (!client.rooms.isPartial) return;
    if ('room' in frame) this.left.delete(frame.room.room);
    const room = roomOf(frame, client.rooms.me);
    if (!room || client.rooms.all.has(room)) return;
    if ('event' in frame && roleGiven(frame.event, client.rooms.me) === null) return void this.left.add(room);
    const frames = this.held.get(room);
    if (frames) {
      // The first event says where delivery starts, and the last one where it ends.
      if (frames.push(frame) > HELD_MAX) frames.splice(1, 1);
      return;
    }
    const first = [frame];
    this.held.set(room, first);
    void this.loadActive(client, room, first);
  }

  /** Tries until the connection ends. The next `ready` lists the room if it has unread messages. */
  private async loadActive(client: Client, room: RoomId, frames: ServerEvent[]): Promise<void> {
    for (let failures = 0; this.held.get(room) === frames && client.connection.state === 'open'; failures++) {
      try {
        await this.load(room);
        break;
      } catch (error) {
        if (!(error instanceof RequestError) || !error.temporary) break;
        await new Promise((resolve) => setTimeout(resolve, backoff(failures, Math.random())));
      }
    }
    if (this.held.get(room) === frames) this.held.delete(room);
  }

  private adopt({ rooms }: Client, state: RoomState): void {
    if (rooms.all.has(state.room) || this.left.has(state.room)) return;
    const frames = this.held.get(state.room) ?? [];
    this.held.delete(state.room);
    const lastRead = state.ordinal > state.read_ordinal ? state.read_seq : state.head;
    const beforeLive = frames.flatMap((frame) => ('event' in frame ? frame.event.seq - 1 : []));
    rooms.adopt(state, Math.min(lastRead, ...beforeLive));
    for (const frame of frames) rooms.hear(frame);
  }
}

/** The room whose state the frame changes. */
function roomOf(frame: ServerEvent, me: string): RoomId | undefined {
  if ('event' in frame) return frame.event.room;
  if ('behind' in frame) return frame.behind.room;
  if ('draft' in frame) return frame.draft.room;
  if ('read' in frame && frame.read.marks.some((mark) => mark.user === me && (mark.ordinal || mark.unread_from))) return frame.read.room;
  return undefined;
}

/** Drops what a REST response has beyond the state in `ready`, because nothing would keep it current. */
function stateOf(row: RoomState & Partial<InboxRoom>): RoomState {
  const { room, kind, settings, role, head, ordinal, at, read_seq, read_ordinal, members } = row;
  const { unread_from, mentions, draft, peer, online, encrypted_since } = row;
  const optional = { unread_from, mentions, draft, peer, online, encrypted_since };
  return { room, kind, settings, role, head, ordinal, at, read_seq, read_ordinal, members, ...optional };
}
