// Finds the conversations and people that match a few typed letters.

import type { Profile, RoomId, RoomState, UserId } from '@hubbub/sdk';
import { attentionOf } from '../model/attention';
import { score } from '../model/compose';
import { roomName } from '../model/names';
import { rankPerson } from '../model/search';
import type { State } from '../model/state';
import { say } from '../words';

/** A room, or a user with whom there is no direct room yet. */
export interface Destination {
  name: string;
  room?: RoomId;
  user?: UserId;
  icon: 'hash' | 'lock' | 'tile' | 'person';
  unread: number;
  note?: string;
}

interface Indexed extends Destination {
  terms: string[];
  isAllowed: boolean;
}

const SHOWN_MAX = 12;

/** All rooms, most recently active first. Built once, so that a keystroke only has to match. */
export function indexRooms({ rooms, people, members, me, workspace }: State, allows?: (room: RoomState) => boolean): Indexed[] {
  return Object.values(rooms)
    .filter(({ state }) => state.kind !== 'workspace')
    .sort((a, b) => b.state.at - a.state.at)
    .map((room) => {
      const { kind, peer, settings, room: id } = room.state;
      const name = roomName(room, people, members[id], me);
      const otherWorkspace = settings.workspace === workspace ? undefined : rooms[settings.workspace ?? '']?.state.settings.name;
      return {
        name,
        note: settings.archived ? say('archive.badge') : otherWorkspace,
        room: id,
        user: peer,
        icon: kind === 'direct' ? 'person' : kind === 'group' ? 'tile' : settings.public ? 'hash' : 'lock',
        unread: attentionOf(room, {}).unread,
        terms: peer ? [name, people[peer]?.name ?? ''] : [name],
        isAllowed: allows?.(room.state) ?? true,
      };
    });
}

/** The best matches first, each with its `score`. Without a query, unread rooms come first. */
export function findDestinations(
  { people, me }: State,
  rooms: readonly Indexed[],
  query: string,
  fromServer?: readonly Profile[],
): (Destination & { rank: number })[] {
  const byRank: (Destination & { rank: number })[][] = [];
  const settled = new Set<UserId | undefined>([me]);
  const add = (rank: number, found: Destination): void => {
    if (rank === 0) return;
    settled.add(found.user);
    if ((byRank[rank] ??= []).length < SHOWN_MAX) byRank[rank].push({ ...found, rank });
  };
  for (const room of rooms) {
    if (room.isAllowed) add(query ? score(query, ...room.terms) : room.unread > 0 ? 2 : 1, room);
    else settled.add(room.user);
  }
  for (const person of query ? Object.values(people) : []) {
    const { id, name, display } = person;
    if (!settled.has(id) && !person.disabled)
      add(rankPerson(query, person, fromServer), { name: display || name, note: `@${name}`, user: id, icon: 'person', unread: 0 });
  }
  return byRank.reverse().flat().slice(0, SHOWN_MAX);
}
