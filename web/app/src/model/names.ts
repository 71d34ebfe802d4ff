// How rooms and people are called, and in which order rooms stand. Pure but for the language of the page and the participants of groups.

import { SYSTEM_USER, type Profile, type Room, type RoomId, type RoomState, type UserId } from '@hubbub/sdk';
import { getApp, type State } from './state';
import { listOf, say } from '../words';

export const personName = (people: State['people'], id: UserId): string => people[id]?.display || people[id]?.name || say(id === SYSTEM_USER ? 'names.system' : 'names.somebody');

export function roomName(room: Room, people: State['people'], members?: readonly { user: UserId }[], me?: string): string {
  const { kind, settings, peer } = room.state;
  if (kind === 'direct') return peer ? (peer === me ? say('names.self', { name: personName(people, peer) }) : personName(people, peer)) : say('names.direct');
  if (settings.name) return settings.name;
  const others = (members ?? getApp().participants[room.state.room])?.filter((member) => member.user !== me).map((member) => personName(people, member.user)).slice(0, 4);
  return others && others.length > 0 ? listOf(others) : say(kind === 'workspace' ? 'names.workspace' : kind === 'channel' ? 'names.channel' : 'names.group');
}

/** The name with `#` for a channel, or undefined if the user is not in the room. */
export function roomLabel({ rooms, people, members, me }: State, id: RoomId): string | undefined {
  const room = Object.hasOwn(rooms, id) ? rooms[id] : undefined;
  return room && (room.state.kind === 'channel' ? '#' : '') + roomName(room, people, members[id], me);
}

export const isUnnamedGroup = ({ kind, settings }: RoomState): boolean => kind === 'group' && !settings.name;
export const isDirectMessage = (state: RoomState): boolean => state.kind === 'direct' || isUnnamedGroup(state);

export const initials = (name: string): string => {
  const words = name.split(/[\s_.()-]+/).filter(Boolean);
  const letters = words.length > 1 ? [words[0]!, words.at(-1)!].map((word) => [...word][0]) : [...(words[0] ?? '?')].slice(0, 2);
  return letters.join('').toUpperCase();
};

/** Hues that are told apart at a glance. */
const HUES = [15, 38, 65, 95, 135, 165, 192, 222, 250, 278, 305, 340];

/** A hue that stays with the id. */
export function hueOf(id: string): number {
  let hash = 2166136261;
  for (const letter of id) hash = Math.imul(hash ^ letter.charCodeAt(0), 16777619);
  hash = Math.imul(hash ^ (hash >>> 16), 0x45d9f3b);
  return HUES[((hash ^ (hash >>> 15)) >>> 0) % HUES.length]!;
}

/** Rooms of the list, in its order: channels by name, then conversations by their last message. */
export function listed(rooms: State['rooms'], workspace: RoomId | null, people: State['people'], me: string): { channels: Room[]; talks: Room[] } {
  const all = Object.values(rooms);
  // An archived workspace has only archived channels, so they stay listed.
  const isHidden = ({ state: { settings } }: Room) => settings.archived && !rooms[settings.workspace ?? '']?.state.settings.archived;
  const channels = all.filter((room) => room.state.kind === 'channel' && !isHidden(room) && (!room.state.settings.workspace || room.state.settings.workspace === workspace || !rooms[room.state.settings.workspace]));
  const talks = all.filter((room) => room.state.kind === 'direct' || room.state.kind === 'group');
  talks.sort((a, b) => b.state.at - a.state.at);
  return { channels: sortedByName(channels, channels.map((room) => roomName(room, people, undefined, me))), talks };
}

const collator = new Intl.Collator(undefined, { numeric: true });
let lastSort: { names: string[]; order: number[] } = { names: [], order: [] };

/** The list is rebuilt on every message, but names rarely change, so the previous order is reused. */
function sortedByName(rooms: Room[], names: string[]): Room[] {
  if (names.length !== lastSort.names.length || names.some((name, i) => name !== lastSort.names[i])) {
    lastSort = { names, order: [...names.keys()].sort((a, b) => collator.compare(names[a]!, names[b]!)) };
  }
  return lastSort.order.map((i) => rooms[i]!);
}

export const workspaces = (rooms: State['rooms']): Room[] =>
  Object.values(rooms).filter((room) => room.state.kind === 'workspace').sort((a, b) => (a.state.settings.name ?? '').localeCompare(b.state.settings.name ?? ''));

export type { Profile };
