// Tracks which components listen to which room or user.

import { coalesce, RENDER_INTERVAL_MS } from './scheduling';

export class Subscribers<Key> {
  private readonly listeners = new Map<Key, Set<() => void>>();
  private readonly changed = new Set<Key>();
  private readonly flush = coalesce(() => {
    const keys = [...this.changed];
    this.changed.clear();
    for (const key of keys) for (const listener of this.listeners.get(key) ?? []) listener();
  }, RENDER_INTERVAL_MS);
  private readonly onKeysChange?: () => void;

  /** `onKeysChange` runs when a key gets its first listener or loses its last. */
  constructor(onKeysChange?: () => void) {
    this.onKeysChange = onKeysChange;
  }

  /** The keys that have listeners, the most recently added last. */
  get keys(): Key[] {
    return [...this.listeners.keys()];
  }

  has(key: Key): boolean {
    return this.listeners.has(key);
  }

  /** Returns the function that unsubscribes. */
  add(key: Key, listener: () => void): () => void {
    const listeners = this.listeners.get(key) ?? new Set();
    this.listeners.set(key, listeners.add(listener));
    if (listeners.size === 1) this.onKeysChange?.();
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return;
      this.listeners.delete(key);
      this.onKeysChange?.();
    };
  }

  /** Calls the key's listeners soon, once for a burst of changes. */
  notify(key: Key): void {
    if (!this.listeners.has(key)) return;
    this.changed.add(key);
    this.flush();
  }
}
