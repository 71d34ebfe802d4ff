// The user's rooms and their unread counts as hooks.

import { useCallback, useSyncExternalStore } from 'react';
import type { Client } from '../client';
import type { Room } from '../rooms';
import type { Role, RoomId, RoomKind, UserId } from '../types';
import { trackUnread, unreadCount } from '../unread-tracker';
import { storeOf, useClient } from './provider';
import { reuse } from './snapshots';
import { Subscribers } from './subscribers';

/** A room as a list or a header shows it. */
export interface RoomSummary {
  /** The id that the other hooks take. */
  readonly id: RoomId;
  /** A `workspace` groups channels and has no messages. */
  readonly kind: RoomKind;
  /** Empty if the room has none. For a direct room, show the name of `peer`. */
  readonly name: string;
  /** Empty if the room has none. */
  readonly topic: string;
  /** An archived room is read-only. */
  readonly archived: boolean;
  /** The workspace of a channel. */
  readonly workspace: RoomId | undefined;
  /** The other user in a direct room. */
  readonly peer: UserId | undefined;
  /** The signed-in user's role. */
  readonly role: Role;
  /** The number of members. */
  readonly members: number;
  /** The time of the latest event, in Unix milliseconds. */
  readonly at: number;
  /** The number of unread messages, without the user's own and deleted ones. */
  readonly unread: number;
  /** The number of unread messages that mention the user; at most 100. */
  readonly mentions: number;
}

const NO_ROOMS: readonly RoomSummary[] = [];
const ANY_ROOM = Symbol('any room');

function summarize(room: Room): RoomSummary {
  const { state } = room;
  const { room: id, kind, settings, peer, role, members, at } = state;
  const { name = '', topic = '', archived = false, workspace } = settings;
  const [unread, mentions] = [kind === 'workspace' ? 0 : unreadCount(room), state.mentions?.length ?? 0];
  return { id, kind, name, topic, archived, workspace, peer, role, members, at, unread, mentions };
}

export class RoomStore {
  readonly subscribers = new Subscribers<RoomId | typeof ANY_ROOM>();
  private readonly client: Client;
  private readonly summaries = new Map<RoomId, { source?: Room; summary: RoomSummary }>();
  private list = NO_ROOMS;
  private listIsStale = true;

  constructor(client: Client) {
    this.client = client;
    trackUnread(client);
    client.rooms.on('change', (room) => this.changed(room));
    client.rooms.on('removed', (room) => {
      this.summaries.delete(room);
      this.changed(room);
    });
  }

  summary(id: RoomId): RoomSummary | undefined {
    const source = this.client.rooms.all.get(id);
    if (!source) return undefined;
    const cached = this.summaries.get(id);
    if (cached?.source === source) return cached.summary;
    const summary = reuse(cached?.summary, summarize(source));
    this.summaries.set(id, { source, summary });
    return summary;
  }

  readonly subscribeToAll = (listener: () => void): (() => void) => this.subscribers.add(ANY_ROOM, listener);

  readonly all = (): readonly RoomSummary[] => {
    if (this.listIsStale) {
      const newestFirst = [...this.client.rooms.all.keys()].map((id) => this.summary(id)!).sort((a, b) => b.at - a.at);
      this.list = reuse(this.list, newestFirst);
      this.listIsStale = false;
    }
    return this.list;
  };

  private changed(room: RoomId): void {
    // The old value would keep an evicted log in memory.
    const cached = this.summaries.get(room);
    if (cached) cached.source = undefined;
    this.listIsStale = true;
    this.subscribers.notify(room);
    this.subscribers.notify(ANY_ROOM);
  }
}

function useSummary<T>(room: RoomId, select: (summary?: RoomSummary) => T): T {
  const store = storeOf(useClient(), RoomStore);
  const subscribe = useCallback((listener: () => void) => store.subscribers.add(room, listener), [store, room]);
  return useSyncExternalStore(subscribe, () => select(store.summary(room)), select);
}

/** Returns the user's rooms, the most recently active first. A room that did not change keeps its identity. */
export function useRooms(): readonly RoomSummary[] {
  const store = storeOf(useClient(), RoomStore);
  return useSyncExternalStore(store.subscribeToAll, store.all, () => NO_ROOMS);
}

/** Returns one room; undefined before the first connection, and if the user is not a member. */
export function useRoom(room: RoomId): RoomSummary | undefined {
  return useSummary(room, (summary) => summary);
}

/** Returns the number of unread messages in a room. */
export function useUnreadCount(room: RoomId): number {
  return useSummary(room, (summary) => summary?.unread ?? 0);
}

/** Returns the number of unread messages in all rooms that are not archived. */
export function useTotalUnread(): number {
  const store = storeOf(useClient(), RoomStore);
  const total = (): number => store.all().reduce((sum, { archived, unread }) => (archived ? sum : sum + unread), 0);
  return useSyncExternalStore(store.subscribeToAll, total, () => 0);
}
