// Values such as profiles, which are fetched in batches, and again when the server signals a change.

import { backoff } from './backoff';
import type { Client } from './client';
import type { RequestError } from './codes';
import { Emitter } from './emitter';
import { SYSTEM_USER } from './events';
import { isId } from './react/ids';
import type { Profile } from './types';

const BATCH_MAX = 100;
const BATCH_DELAY_MS = 20;
/** The signal of a change can be missed. */
const MAX_AGE_MS = 5 * 60_000;
/** Above this size, the values without a subscriber are dropped. */
const CACHED_MAX = 5_000;

interface Source<Value> {
  fetch: (keys: string[]) => Promise<[string, Value][]>;
  /** The key that a signal of the system user makes outdated. */
  keyOf: (kind: string, data: string) => string | false;
  intervalMs: number;
}

/** Values by a key that ends with an ID. Requests wait for a connection, and temporary failures are retried. */
export class LookupCache<Value> extends Emitter<{ fetched: Value[] }> {
  private readonly entries = new Map<string, { value?: Value; requestedAt: number; listeners: Set<() => void> }>();
  private readonly wanted = new Set<string>();
  private timer?: ReturnType<typeof setTimeout>;
  private notBefore = 0;
  private failures = 0;

  constructor(
    private readonly client: Client,
    private readonly source: Source<Value>,
  ) {
    super();
    client.on('ready', () => {
      for (const [key, { listeners }] of this.entries) if (listeners.size > 0) this.load(key);
      this.schedule();
    });
    client.rooms.on('reset', () => this.clear());
    client.on('said', (frame) => {
      const key = 'signal' in frame && frame.signal.user === SYSTEM_USER && source.keyOf(frame.signal.kind, frame.signal.data);
      if (key && this.entries.has(key)) this.load(key, 0);
    });
  }

  /** Undefined while it loads, and if the server has none. */
  get(key: string): Value | undefined {
    return this.entries.get(key)?.value;
  }

  /** Stores a value that another request has returned. */
  put(key: string, value: Value | undefined, requestedAt: number = Date.now()): void {
    this.entries.set(key, { listeners: new Set(), ...this.entries.get(key), value, requestedAt });
    for (const listener of this.entries.get(key)!.listeners) listener();
  }

  /** Fetches a value, unless it was requested within `maxAgeMs`: five minutes by default. */
  load(key: string, maxAgeMs: number = MAX_AGE_MS): void {
    if (Date.now() - (this.entries.get(key)?.requestedAt ?? -Infinity) < maxAgeMs) return;
    this.put(key, this.get(key));
    if (isId(key.split('/').pop())) this.wanted.add(key);
    this.schedule();
  }

  /** Loads a value and reports its changes, until the returned function is called. */
  subscribe(key: string, listener: () => void): () => void {
    this.load(key);
    const listeners = this.entries.get(key)!.listeners.add(listener);
    return () => listeners.delete(listener);
  }

  clear(): void {
    this.wanted.clear();
    for (const key of this.entries.keys()) this.put(key, undefined, -Infinity);
  }

  private schedule(): void {
    if (this.timer || this.wanted.size === 0) return;
    this.timer = setTimeout(() => void this.fetch(), Math.max(BATCH_DELAY_MS, this.notBefore - Date.now()));
  }

  private async fetch(): Promise<void> {
    this.timer = undefined;
    const keys = [...this.wanted].slice(0, BATCH_MAX);
    if (keys.length === 0 || this.client.connection.state !== 'open') return;
    if (this.entries.size > CACHED_MAX) this.entries.forEach(({ listeners }, key) => listeners.size === 0 && this.entries.delete(key));
    for (const key of keys) this.wanted.delete(key);
    this.notBefore = Date.now() + this.source.intervalMs;
    this.schedule();
    try {
      const found = new Map(await this.source.fetch(keys));
      this.failures = 0;
      for (const key of keys) this.put(key, found.get(key));
      this.emit('fetched', [...found.values()]);
    } catch (error) {
      const { temporary = true, retryAfterMs = 0 } = error as Partial<RequestError>;
      if (temporary) for (const key of keys) this.wanted.add(key);
      this.notBefore = Date.now() + Math.max(retryAfterMs, backoff(this.failures++, Math.random()));
      this.schedule();
    }
  }
}

/** Profiles by user ID. Requests are at least `intervalMs` apart. */
export function profileCache(client: Client, intervalMs: number = 0): LookupCache<Profile> {
  return new LookupCache<Profile>(client, {
    intervalMs,
    keyOf: (kind, user) => kind === 'profile' && user,
    fetch: async (users) => (await client.rest.profiles(users)).map((profile) => [profile.id, profile]),
  });
}
