// Who is typing in a room, as a hook.

import { useCallback, useMemo, useSyncExternalStore } from 'react';
import type { Client } from '../client';
import { messageOf } from '../events';
import type { RoomId, UserId } from '../types';
import { storeOf, useClient } from './provider';
import { useShown } from './shown';
import { reuse } from './snapshots';
import { Subscribers } from './subscribers';

/** What `useTyping` returns. */
export interface TypingState {
  /** Up to three of the other users who are typing. */
  readonly users: readonly UserId[];
  /** How many other users are typing. */
  readonly count: number;
  /** Reports the user's own typing. Call it at every keystroke; the client limits the rate. */
  readonly setTyping: (on: boolean) => void;
}

type Typists = Pick<TypingState, 'users' | 'count'>;

const NOBODY: Typists = { users: [], count: 0 };
/** The server repeats `typing` every 3 s, and the frame that ends it can be lost. */
const EXPIRY_MS = 6_000;

class TypingStore {
  readonly subscribers = new Subscribers<RoomId>();
  private readonly typists = new Map<RoomId, Typists>();
  private readonly timers = new Map<RoomId, ReturnType<typeof setTimeout>>();

  constructor(client: Client) {
    client.on('said', (frame) => {
      if ('typing' in frame && this.subscribers.has(frame.typing.room)) {
        const { room } = frame.typing;
        this.set(room, without(frame.typing, client.rooms.me));
        clearTimeout(this.timers.get(room));
        const timer = setTimeout(() => this.clear(room), EXPIRY_MS);
        this.timers.set(room, timer);
      } else if ('event' in frame && messageOf(frame.event) && this.typists.has(frame.event.room)) {
        this.set(frame.event.room, without(this.get(frame.event.room), frame.event.user));
      }
    });
    client.connection.on('state', () => {
      for (const room of this.timers.keys()) this.clear(room);
    });
  }

  get(room: RoomId): Typists {
    return this.typists.get(room) ?? NOBODY;
  }

  private set(room: RoomId, { users, count }: Typists): void {
    const previous = this.get(room);
    if (count === 0) this.typists.delete(room);
    else this.typists.set(room, reuse(previous, { users: reuse(previous.users, users), count }));
    this.subscribers.notify(room);
  }

  private clear(room: RoomId): void {
    clearTimeout(this.timers.get(room));
    this.timers.delete(room);
    this.set(room, NOBODY);
  }
}

function without({ users, count }: Typists, user: UserId): Typists {
  return { users: users.filter((each) => each !== user), count: Math.max(0, users.includes(user) ? count - 1 : count) };
}

/** Returns who else is typing in a room, and a function that reports the user's own typing. */
export function useTyping(room: RoomId): TypingState {
  const client = useClient();
  const store = storeOf(client, TypingStore);
  useShown(room);
  const subscribe = useCallback((listener: () => void) => store.subscribers.add(room, listener), [store, room]);
  const typists = useSyncExternalStore(
    subscribe,
    () => store.get(room),
    () => NOBODY,
  );
  const setTyping = useCallback((on: boolean) => client.typing(room, on), [client, room]);
  return useMemo(() => ({ ...typists, setTyping }), [typists, setTyping]);
}
