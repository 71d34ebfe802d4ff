// Finds the event that made the user a member of a room, in pages of history that are read backwards from the head.

import type { Event, Page, Role, UserId } from './types';

export interface JoinSearch {
  /** A server time at which the user was not yet a member. `Infinity` if none is known. */
  readonly since: number;
  /** The room's head when it appeared. */
  readonly head: number;
  /** Where the next page ends. */
  before?: number;
  /** The earliest candidate so far. A role change looks like a join, so the search goes on until `since`. */
  candidate?: number;
}

/** The role that the event gives to `me`: null for a removal, undefined if the event is about something else. */
export function roleGiven({ body, user }: Event, me: UserId | undefined): Role | null | undefined {
  if (typeof body === 'string') return undefined;
  if ('member' in body) return body.member.user === me ? (body.member.role ?? null) : undefined;
  if ('created' in body) return user === me ? 'owner' : body.created.members.find((member) => member.user === me)?.role;
  return undefined;
}

/** Returns the seq after which delivery starts, at least `floor`. If that needs another page, updates `search` and returns undefined. */
export function findJoin(search: JoinSearch, page: Page, me: UserId | undefined, floor: number): number | undefined {
  for (const event of [...page.events].reverse()) {
    if (event.seq <= floor) return floor;
    const role = roleGiven(event, me);
    if (search.candidate && (role === null || event.at < search.since)) return search.candidate - 1;
    if (role) search.candidate = event.seq;
  }
  if (page.from <= 1) return (search.candidate ?? 1) - 1;
  search.before = page.from;
  return undefined;
}
