// What programs written against 0.4.0 expect of the `share` option.

import { expect, onTestFinished, test, vi } from 'vitest';
import { Client, SharedLink, type Channel } from '../src';

test('a client with `share` has a SharedLink that listens at once and starts synchronously', () => {
  const channel = { post: vi.fn<Channel['post']>(), listen: vi.fn<Channel['listen']>() };
  const client = new Client({ base: '', share: { channel } });
  onTestFinished(() => client.stop());
  expect(client.shared).toBeInstanceOf(SharedLink);
  expect(channel.listen).toHaveBeenCalledOnce();

  client.start();
  expect(client.connection.state).toBe('connecting');
  expect(channel.post).toHaveBeenCalledOnce();
});
