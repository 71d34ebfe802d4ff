// Keeps snapshots stable, because `useSyncExternalStore` renders whenever a snapshot's identity changes.

/** Returns `previous` if it has the same properties or items as `next`. */
export function reuse<T extends object>(previous: T | undefined, next: T): T {
  if (!previous) return next;
  const keys = Object.keys(next) as (keyof T)[];
  return keys.length === Object.keys(previous).length && keys.every((key) => Object.is(previous[key], next[key])) ? previous : next;
}
