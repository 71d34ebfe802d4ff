// Tells from the server's frames which loaded messages and users are out of date.

import { SYSTEM_USER, type Client, type Event, type RoomId, type ServerEvent, type UserId } from '@hubbub/sdk';
import { useApp } from './state';

/** Something that a page shows. As a change, it covers everything that has the fields it names, so `{}` covers all. */
export interface Subject {
  room?: RoomId;
  seq?: number;
  user?: UserId;
}

const FIELDS = ['room', 'seq', 'user'] as const;

export const covers = (change: Subject, shown: Subject): boolean =>
  FIELDS.every((field) => change[field] === undefined || change[field] === shown[field]);

function changeIn({ room, user, body }: Event): Subject | undefined {
  if (body === 'erased') return undefined;
  if ('delete' in body) return { room, seq: body.delete.target };
  if ('edit' in body) return { room, seq: body.edit.target };
  if ('encrypted_edit' in body) return { room, seq: body.encrypted_edit.target };
  // An erased account has no other announcement than the end of its memberships.
  if ('member' in body && !body.member.role && user === SYSTEM_USER) return { user: body.member.user };
  if ('member' in body) return { room, user: body.member.user };
  return 'history_dropped' in body ? { room } : undefined;
}

function changeOf(frame: ServerEvent): Subject | undefined {
  if ('event' in frame) return changeIn(frame.event);
  // The missed events may have changed anything in the room.
  if ('gap' in frame) return { room: frame.gap.room };
  if ('behind' in frame) return { room: frame.behind.room };
  const isProfile = 'signal' in frame && frame.signal.user === SYSTEM_USER && frame.signal.kind === 'profile';
  return isProfile ? { user: frame.signal.data } : undefined;
}

/** Reports removals, deletions, edits, erasures and blocks. Returns a function that stops it. */
export function watchChanges(client: Client, listener: (change: Subject) => void): () => void {
  const stops = [
    client.on('said', (frame) => {
      const change = changeOf(frame);
      if (change) listener(change);
    }),
    // Leaving a workspace also ends the access to channels that the user has not joined.
    client.rooms.on('removed', () => listener({})),
    useApp.subscribe(({ blocked }, before) => {
      if (blocked === before.blocked) return;
      for (const user of [...blocked, ...before.blocked]) if (blocked.has(user) !== before.blocked.has(user)) listener({ user });
    }),
  ];
  return () => stops.forEach((stop) => stop());
}
