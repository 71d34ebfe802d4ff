// Tabs share one key store: only one has it open, and calls survive a change of leader.

import { expect, test, vi } from 'vitest';
import { RequestError } from '../src/codes';
import type { Encryption } from '../src/e2ee/encryption';
import { SharedEncryption } from '../src/e2ee/tabs';

/** Returns a function that opens a tab. */
function browser() {
  const listeners = new Map<object, (message: unknown) => void>();
  let lock = Promise.resolve();
  return (open: () => Promise<Encryption>) =>
    new SharedEncryption({
      open,
      lock: (act) => (lock = lock.then(act)),
      channel: {
        listen: (listener) => listeners.set(open, listener),
        post: (message) => listeners.forEach((listener, tab) => tab !== open && queueMicrotask(() => listener(structuredClone(message)))),
      },
    });
}

/** A key store whose other methods do nothing. */
const store = (methods: Partial<Encryption>) =>
  vi.fn(async () => {
    const given = { machine: { trackedUsers: async () => [] }, ...methods };
    return new Proxy(given, { get: (_, name) => Reflect.get(given, name) ?? (name === 'then' ? undefined : vi.fn()) }) as Encryption;
  });

test('the next leader opens the store after the last has closed it, and answers the open calls', async () => {
  const tab = browser();
  let finishClosing = () => {};
  const hangs = vi.fn(() => new Promise<number>(() => {}));
  const close = vi.fn(() => new Promise<void>((resolve) => (finishClosing = resolve)));
  const first = tab(store({ restore: hangs, close }));
  const open = store({ restore: async (key) => key.length });
  const second = tab(open);
  const answers = Promise.all([first.call('restore', 'a'), second.call('restore', 'ab')]);
  first.lead(true);
  await vi.waitFor(() => expect(hangs).toHaveBeenCalledTimes(2));
  second.lead(true);
  first.lead(false);
  await vi.waitFor(() => expect(close).toHaveBeenCalled());
  expect(open).not.toHaveBeenCalled();
  finishClosing();
  expect(await answers).toEqual([1, 2]);
});

test('a failure to open reaches a tab that joins later', async () => {
  const tab = browser();
  const leader = tab(() => Promise.reject(new RequestError('forbidden', 'no storage')));
  leader.lead(true);
  await expect(leader.call('status')).rejects.toThrow('no storage');
  await expect(tab(store({})).call('status')).rejects.toMatchObject({ code: 'forbidden', message: 'no storage' });
});
