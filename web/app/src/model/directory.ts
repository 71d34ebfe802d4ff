// The users and channels that can be named in a room's composer. Pure.

import type { RoomState } from '@hubbub/sdk';
import { channelPick, type Pick } from './compose';
import type { State } from './state';

/** The server enforces the same rule. */
export const canMentionEveryone = ({ kind, role }: RoomState): boolean =>
  kind === 'channel' ? role === 'owner' || role === 'moderator' : role !== 'guest';

export const EVERYONE: readonly Pick[] = ['here', 'channel'].map((name) => ({ label: `@${name}`, token: `<@${name}>` }));

/** The user's channels in the room's workspace, or in every workspace for a room that has none. */
export function channelsFor(rooms: State['rooms'], room: RoomState | undefined): Pick[] {
  const workspace = room?.settings.workspace;
  return Object.values(rooms).flatMap(({ state: { room: id, kind, settings } }) =>
    kind === 'channel' && settings.name && !settings.archived && (!workspace || settings.workspace === workspace)
      ? channelPick(id, settings.name)
      : [],
  );
}

/** Names that work without picking a suggestion, in order of precedence. */
export function typedNames({ people, members, rooms }: State, room: RoomState | undefined): Pick[] {
  const inside = (members[room?.room ?? ''] ?? []).flatMap(({ user }) => people[user] ?? []);
  const pick = (name: string, id: string): Pick => ({ label: `@${name}`, token: `<@${id}>` });
  return [
    ...(room && canMentionEveryone(room) ? EVERYONE : []),
    ...inside.map(({ name, id }) => pick(name, id)),
    ...unambiguous(inside.flatMap(({ display, id }) => (display ? pick(display, id) : []))),
    ...Object.values(people).map(({ name, id }) => pick(name, id)),
    ...unambiguous(channelsFor(rooms, room)),
  ];
}

function unambiguous(picks: readonly Pick[]): Pick[] {
  const byLabel = new Map<string, Pick | null>();
  for (const pick of picks) byLabel.set(pick.label.toLowerCase(), byLabel.has(pick.label.toLowerCase()) ? null : pick);
  return [...byLabel.values()].filter((pick) => pick !== null);
}
