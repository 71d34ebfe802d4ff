// Who the ids are: asked in batches, kept in the store and on disk. An id that nobody knows is not asked for again.

import { EMPTY_LOG, eventAt, SYSTEM_USER, type Client, type Event, type Profile, type UserId } from '@hubbub/sdk';
import { profileCache, type LookupCache } from '@hubbub/sdk/browser';
import type { Cache } from './cache';
import { getApp, setApp } from './state';
import { expireStatus } from './status';

const BATCH_MAX = 100;

export class People {
  private readonly profiles: LookupCache<Profile>;
  private readonly client: Client;
  private readonly cache: Cache;

  constructor(client: Client, cache: Cache) {
    this.client = client;
    this.cache = cache;
    this.profiles = profileCache(client);
    this.profiles.on('fetched', (found) => { if (getApp().phase === 'in') this.take(found); });
    client.on('said', (frame) => { if ('event' in frame && frame.event.user === SYSTEM_USER) this.refreshSubject(frame.event); });
  }

  /** A deleted account sends no profile signal. The server deletes its messages and ends its memberships after it has removed the name. */
  private refreshSubject({ room, body }: Event): void {
    if (body === 'erased') return;
    const log = getApp().rooms[room]?.log ?? EMPTY_LOG;
    const user = 'delete' in body ? eventAt(log, body.delete.target)?.user : 'member' in body && !body.member.role && body.member.user;
    if (user && getApp().people[user]) this.refresh(user, 0);
  }

  want(ids: readonly UserId[]): void {
    const { people } = getApp();
    for (const id of ids) if (!people[id]) this.profiles.load(id);
  }

  /** The signal of a change can be missed, so a profile is fetched again when it is shown. While offline, this waits for the next connection. */
  refresh(id: UserId, maxAgeMs?: number): void {
    this.profiles.load(id, maxAgeMs);
  }

  take(profiles: readonly Profile[], keep = true): void {
    if (profiles.length === 0) return;
    setApp((was) => ({
      people: { ...was.people, ...Object.fromEntries(profiles.map((profile) => [profile.id, profile])) },
      admin: profiles.find(({ id }) => id === was.me)?.admin ?? was.admin,
      here: { ...Object.fromEntries(profiles.map(({ id, status, last_seen }) => [id, { status: keep ? status : 'offline', last_seen }])), ...was.here },
    }));
    profiles.forEach(expireStatus);
    if (keep) for (const profile of profiles) this.profiles.put(profile.id, profile);
    if (keep) void this.cache.keepPeople([...profiles]).catch(() => undefined);
  }

  async search(query: string): Promise<Profile[]> {
    const found = await this.client.rest.users(query);
    this.take(found);
    return found;
  }

  /** Like `want`, for callers that wait for the profiles. */
  async load(ids: readonly UserId[]): Promise<void> {
    const missing = ids.filter((id) => !getApp().people[id]);
    for (let start = 0; start < missing.length; start += BATCH_MAX) this.take(await this.client.rest.profiles(missing.slice(start, start + BATCH_MAX)));
  }

  clear(): void {
    this.profiles.clear();
    setApp({ people: {} });
  }
}
