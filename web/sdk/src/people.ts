// Shared workspaces, member search, the group of a set of users, and joins by invitation link.

import type { Ask } from './rest';
import { retry } from './retry';
import type { Affiliation, Affiliations, Event, MemberEntry, Members, OpenedGroup, RoomId, UserId } from './types';

/** Whether a `member` event records that the user joined through its author's invitation link. */
export const isLinkJoin = ({ cmid }: Pick<Event, 'cmid'>): boolean => cmid.startsWith('62796c69-6e6b');

/** Routes about the signed-in user's relations to others: `new PeopleApi(client.auth.ask)`. */
export class PeopleApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** The workspaces that you share with each of up to 200 users, and whether they are outsiders. */
  async affiliations(users: readonly UserId[]): Promise<Affiliation[]> {
    return (await this.ask<Affiliations>('/v1/me/affiliations', { query: { ids: users.join() } })).users;
  }

  /** The members of a room whose username or display name contains `name`, best match first. At most 200 are returned. */
  async searchMembers(room: RoomId, name: string, limit?: number): Promise<MemberEntry[]> {
    return (await this.ask<Members>(`/v1/rooms/${room}/members`, { query: { q: name, limit } })).members;
  }

  /** Those of up to 200 users who are members of a room, with their roles. */
  async membersAmong(room: RoomId, users: readonly UserId[]): Promise<MemberEntry[]> {
    return (await this.ask<Members>(`/v1/rooms/${room}/members`, { query: { ids: users.join() } })).members;
  }

  /** Finds or creates the unnamed group of you and at least two other users. Temporary failures are retried. */
  openGroup(members: readonly UserId[]): Promise<OpenedGroup> {
    return retry(() => this.ask<OpenedGroup>('/v1/groups', { method: 'POST', body: { members } }));
  }
}
