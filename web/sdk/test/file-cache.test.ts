// The cache of file details.

import type { FilesApi } from '../src';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FileCache } from '../src/file-cache';

test('a response from before a change does not cancel the refetch', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const original = { attachment: { id: 'clip' }, links_expire_at: Infinity };
  const get = vi.fn().mockResolvedValue({ ...original, web_url: '/converted' });
  const cache = new FileCache({ get } as unknown as FilesApi);
  get.mockImplementationOnce(async () => {
    cache.changed('clip');
    return original;
  });
  cache.subscribe('clip', () => undefined);
  await vi.advanceTimersByTimeAsync(10);
  expect(cache.get('clip')?.web_url).toBe('/converted');
});
