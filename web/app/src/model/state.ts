// What the screens read. Plain values in one store; only the engine writes them. No requests here.

import type { ConnectionState, Entry, MemberEntry, Profile, Room, RoomId, Status, UserId } from '@hubbub/sdk';
import { create } from 'zustand';

export interface Here { status: Status; last_seen?: number | null }
export interface Typing { users: UserId[]; count: number }

/** What keeps the page from going on. */
export type Why = 'revoked' | 'outdated' | 'signOutPending';

export interface State {
  phase: 'boot' | 'out' | 'in';
  /** Why one was signed out, when that was not one's own doing. */
  why: Why | null;
  me: UserId;
  admin: boolean;
  connection: ConnectionState;
  /** Since when there is no connection; 0 while there is one. */
  awaySince: number;
  /** `ready` came at least once since the page opened. */
  greeted: boolean;
  /** Whether this tab holds the socket and sends the outbox. */
  leads: boolean;
  rooms: Readonly<Record<RoomId, Room>>;
  outbox: readonly Entry[];
  people: Readonly<Record<UserId, Profile>>;
  here: Readonly<Record<UserId, Here>>;
  typing: Readonly<Record<RoomId, Typing>>;
  online: Readonly<Record<RoomId, number>>;
  /** The members that are loaded, which in a large room are not all. */
  members: Readonly<Record<RoomId, readonly MemberEntry[]>>;
  /** The users who are known not to be members. `rest` if `members` is complete. */
  nonMembers: Readonly<Record<RoomId, ReadonlySet<UserId> | 'rest'>>;
  /** Some of the other members of each unnamed group, to name it before `members` is loaded. */
  participants: Readonly<Record<RoomId, readonly { user: UserId }[]>>;
  workspace: RoomId | null;
  blocked: ReadonlySet<UserId>;
  updateReady: boolean;
  toast: { text: string; id: number } | null;
}

export const START: State = {
  phase: 'boot', why: null, me: '', admin: false, connection: 'idle', awaySince: 0, greeted: false, leads: false, rooms: {}, outbox: [], people: {}, here: {},
  typing: {}, online: {}, members: {}, nonMembers: {}, participants: {}, workspace: null, blocked: new Set(), updateReady: false, toast: null,
};

export const useApp = create<State>(() => START);
export const getApp = useApp.getState;
export const setApp = useApp.setState;

let toasts = 0;
export const toast = (text: string): void => setApp({ toast: { text, id: ++toasts } });
