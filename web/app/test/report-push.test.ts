// The service worker's handling of report pushes.

import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';
import { NIL } from '@hubbub/sdk';
import { expect, test, vi } from 'vitest';

test.each([
  [NIL, '/admin/moderation'],
  ['acme', '/workspace/acme/moderation'],
])('a report in %s opens %s', async (room, path) => {
  const listeners = new Map<string, (event: object) => void>();
  const [showNotification, openWindow] = [vi.fn(), vi.fn()];
  const self = {
    addEventListener: listeners.set.bind(listeners),
    registration: { scope: '/', showNotification },
    clients: { matchAll: async () => [], openWindow },
  };
  runInNewContext(readFileSync(new URL('../build/sw-push.js', import.meta.url), 'utf8'), { self, navigator: { language: 'de' } });
  const dispatch = (name: string, event: object) => new Promise((waitUntil) => listeners.get(name)!({ ...event, waitUntil }));
  await dispatch('push', { data: { json: () => ({ type: 'report', room, seq: 0, body: 'A message was reported' }) } });
  const shown = showNotification.mock.calls[0]![1];
  expect(shown.body).toBe('Eine Nachricht wurde gemeldet');
  await dispatch('notificationclick', { notification: { ...shown, close() {} } });
  expect(openWindow).toHaveBeenCalledWith(path);
});
