// Keeps a client or a viewer running while at least one component uses it.

interface Startable {
  start(): void;
  stop(): void;
}

const counts = new WeakMap<Startable, number>();

/** Starts `target` for its first user. The returned function stops it after its last. */
export function retain(target: Startable): () => void {
  const count = counts.get(target) ?? 0;
  counts.set(target, count + 1);
  if (count === 0) target.start();
  return () => {
    const remaining = counts.get(target)! - 1;
    counts.set(target, remaining);
    if (remaining === 0) target.stop();
  };
}
