// Shared workspaces, the group of a set of users, and joins by invitation link.

import type { Ask } from './rest';
import { retry } from './retry';
import type { Affiliation, Affiliations, Event, OpenedGroup, UserId } from './types';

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

  /** Finds or creates the unnamed group of you and at least two other users. Temporary failures are retried. */
  openGroup(members: readonly UserId[]): Promise<OpenedGroup> {
    return retry(() => this.ask<OpenedGroup>('/v1/groups', { method: 'POST', body: { members } }));
  }
}
