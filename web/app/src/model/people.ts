// Who the ids are: asked in batches, kept in the store and on disk. An id that nobody knows is not asked for again.

import { SYSTEM_USER, type Client, type Profile, type UserId } from '@hubbub/sdk';
import type { Cache } from './cache';
import { getApp, setApp } from './state';
import { expireStatus } from './status';

const BATCH_MAX = 100;
const WAIT_MS = 20;
const MAX_AGE_MS = 5 * 60_000;

export class People {
  private wanted = new Set<UserId>();
  private asked = new Set<UserId>();
  private fetchedAt = new Map<UserId, number>();
  private timer: ReturnType<typeof setTimeout> | null = null;
  private readonly client: Client;
  private readonly cache: Cache;

  constructor(client: Client, cache: Cache) {
    this.client = client;
    this.cache = cache;
    client.on('ready', () => this.want([]));
    client.on('said', (said) => {
      if ('signal' in said && said.signal.user === SYSTEM_USER && said.signal.kind === 'profile' && this.fetchedAt.has(said.signal.data)) this.refresh(said.signal.data, 0);
    });
  }

  want(ids: readonly UserId[]): void {
    const { people } = getApp();
    for (const id of ids) if (!people[id] && !this.asked.has(id)) this.wanted.add(id);
    if (this.wanted.size > 0) this.timer ??= setTimeout(() => void this.ask(), WAIT_MS);
  }

  /** The signal of a change can be missed, so a profile is fetched again when it is shown. While offline, this waits for the next connection. */
  refresh(id: UserId, maxAgeMs: number = MAX_AGE_MS): void {
    if (!getApp().people[id]) return this.want([id]);
    if (Date.now() - (this.fetchedAt.get(id) ?? 0) < maxAgeMs) return;
    this.fetchedAt.set(id, Date.now());
    this.wanted.add(id);
    if (getApp().connection === 'open') this.want([]);
  }

  take(profiles: readonly Profile[], keep = true): void {
    if (profiles.length === 0) return;
    setApp((was) => ({
      people: { ...was.people, ...Object.fromEntries(profiles.map((profile) => [profile.id, profile])) },
      here: { ...Object.fromEntries(profiles.map(({ id, status, last_seen }) => [id, { status: keep ? status : 'offline', last_seen }])), ...was.here },
    }));
    profiles.forEach(expireStatus);
    if (keep) for (const { id } of profiles) { this.fetchedAt.set(id, Date.now()); this.asked.delete(id); }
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
    this.asked.clear();
    setApp({ people: {} });
  }

  private async ask(): Promise<void> {
    this.timer = null;
    const batch = [...this.wanted].slice(0, BATCH_MAX);
    for (const id of batch) { this.wanted.delete(id); this.asked.add(id); }
    try {
      this.take(await this.client.rest.profiles(batch));
    } catch {
      for (const id of batch) this.asked.delete(id);
    }
    if (this.wanted.size > 0) this.timer ??= setTimeout(() => void this.ask(), WAIT_MS);
  }
}
