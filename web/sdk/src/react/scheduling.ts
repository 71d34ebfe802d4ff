// Merges bursts of calls into one.

/** Each socket frame is a task of its own, so without a pause a replay of 500 events would cause 500 renders. */
export const RENDER_INTERVAL_MS = 50;

/** Returns a function that schedules `run` in a microtask. Calls in the `intervalMs` after a run cause one more run when it ends. */
export function coalesce(run: () => void, intervalMs: number = 0): () => void {
  let due = false;
  let waiting = false;
  const flush = (): void => {
    waiting = due && intervalMs > 0;
    if (waiting) setTimeout(flush, intervalMs);
    if (!due) return;
    due = false;
    run();
  };
  return () => {
    due = true;
    if (!waiting) void Promise.resolve().then(flush);
    waiting = true;
  };
}
