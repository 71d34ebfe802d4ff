// How an open page announces what the server allows.

import 'fake-indexeddb/auto';
import type { Alert, Client } from '@hubbub/sdk';
import { beforeEach, expect, test, vi } from 'vitest';
import { activeViews } from '../src/notify/activeView';
import { announce, announceCall } from '../src/notify/alert';
import { deliveryMode, showLocally } from '../src/notify/browserPush';
import { forgetClaims } from '../src/notify/claim';
import { keywordIn } from '../src/notify/keywords';
import { playMessageSound } from '../src/notify/sound';

vi.mock('../src/notify/activeView');
vi.mock('../src/notify/browserPush');
vi.mock('../src/notify/sound', () => ({ canPlay: () => true, isPlaying: () => false, isSoundOn: () => true, playMessageSound: vi.fn() }));

const ask = vi.fn<() => Promise<Alert>>();
const client = { auth: { ask } } as unknown as Client;

beforeEach(async () => {
  vi.resetAllMocks();
  vi.mocked(deliveryMode).mockReturnValue('local');
  ask.mockResolvedValue({ show: true });
  await forgetClaims();
});

test.each([
  ['redeploy, DEPLOY!', 'Deploy', 'Deploy'],
  ['deployment in <#id|deploy>', 'deploy', undefined],
  ['明日東京へ', '東京', '東京'],
])('%s with the keyword %s names %s', (text, keyword, expected) => {
  expect(keywordIn(text, [keyword])).toBe(expected);
});

/** Counts the requests, sounds and notifications after three tabs receive the same message. */
async function alerts(): Promise<number[]> {
  await Promise.all([1, 2, 3].map(() => announce(client, { room: 'r', seq: 2, at: 0 })));
  return [ask, playMessageSound, showLocally].map((each) => vi.mocked(each).mock.calls.length);
}

test.each<[ReturnType<typeof deliveryMode>, string[] | undefined, Alert, number[]]>([
  ['local', undefined, { show: true }, [1, 1, 1]],
  ['local', undefined, { show: false }, [1, 0, 0]],
  ['push', undefined, { show: true }, [0, 0, 0]],
  ['none', undefined, { show: true }, [1, 1, 0]],
  ['push', ['other'], { show: true }, [1, 1, 0]],
  ['local', ['other'], { show: true }, [1, 1, 0]],
  ['local', ['r'], { show: true }, [1, 0, 0]],
  ['local', ['r'], { show: true, thread: 1 }, [1, 1, 0]],
  ['local', ['r', 'r/1'], { show: true, thread: 1 }, [1, 0, 0]],
])('delivery %s while viewing %j with %j gives %j requests, sounds and notifications', async (mode, views, alert, expected) => {
  vi.mocked(deliveryMode).mockReturnValue(mode);
  vi.mocked(activeViews).mockReturnValue(views);
  ask.mockResolvedValue(alert);
  expect(await alerts()).toEqual(expected);
});

test('a call rings although the server cannot be asked, until it is stopped', async () => {
  ask.mockRejectedValue(new Error('unreachable'));
  const silence = vi.fn();
  const ring = vi.fn(() => silence);
  const stop = announceCall(client, 'r', 'ann', ring);
  await vi.waitFor(() => expect(ring).toHaveBeenCalledOnce());
  stop();
  expect(silence).toHaveBeenCalledOnce();
});
