// Timers on a virtual clock for the Hermes command-line VM, whose own `setTimeout` ignores the delay and which has no `setInterval`.

/** Promise jobs share the VM's task queue, so a timer fires only after this many tasks. */
const IDLE_TASKS = 100;
/** Ends a program that waits for ever. */
const END_MS = 600_000;

const enqueue = globalThis.setTimeout;
const timers = new Set();
let now = 0;

function runNext(idleTasks) {
  if (idleTasks > 0) return enqueue(() => runNext(idleTasks - 1), 0);
  const [timer] = [...timers].sort((a, b) => a.at - b.at || a.id - b.id);
  if (!timer || timer.at > END_MS) return undefined;
  now = timer.at;
  if (timer.interval) timer.at += timer.interval;
  else timers.delete(timer);
  timer.callback();
  return runNext(IDLE_TASKS);
}

let nextId = 0;
function add(callback, ms, interval) {
  const timer = { id: nextId++, at: now + ms, callback, interval };
  timers.add(timer);
  return timer;
}

Object.assign(globalThis, {
  setTimeout: (callback, ms = 0) => add(callback, ms),
  setInterval: (callback, ms) => add(callback, ms, ms),
  clearTimeout: (timer) => timers.delete(timer),
  clearInterval: (timer) => timers.delete(timer),
  queueMicrotask: (callback) => enqueue(callback, 0),
});
runNext(IDLE_TASKS);
