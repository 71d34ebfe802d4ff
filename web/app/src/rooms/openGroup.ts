// Starting a conversation with several users.

import type { RoomId, UserId } from '@hubbub/sdk';
import type { Engine } from '../model/engine';
import { isUnnamedGroup } from '../model/names';
import { getApp } from '../model/state';

/** Without a name, returns the most recently active unnamed group of exactly these users, if there is one. */
export async function openGroup({ client }: Engine, others: UserId[], name: string): Promise<RoomId> {
  const { rooms, participants, me } = getApp();
  const wanted = new Set([me, ...others]);
  const isWanted = ({ user }: { user: UserId }): boolean => wanted.has(user);
  const candidates = Object.values(rooms)
    .map(({ state }) => state)
    .filter((state) => !name && isUnnamedGroup(state) && !state.settings.archived && state.members === wanted.size)
    .filter(({ room }) => participants[room]?.every(isWanted) ?? true)
    .sort((a, b) => b.at - a.at);
  for (const { room } of candidates) {
    // The participants can be partial or stale, and a wrong match would show messages to the wrong users.
    const { members, cursor } = await client.rest.members(room);
    if (!cursor && members.length === wanted.size && members.every(isWanted)) return room;
  }
  return client.create('group', { name }, others);
}
