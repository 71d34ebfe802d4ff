// Which messages an open page announces, and how.

import 'fake-indexeddb/auto';
import type { Event, Message, NotifyPreferences } from '@hubbub/sdk';
import { beforeEach, expect, test, vi } from 'vitest';
import type { Engine } from '../src/model/engine';
import { setApp } from '../src/model/state';
import { activeViews } from '../src/notify/activeView';
import { announce } from '../src/notify/alert';
import { deliveryMode, showLocally } from '../src/notify/browserPush';
import { forgetClaims } from '../src/notify/claim';
import { interestIn, type Interest } from '../src/notify/interest';
import { currentPreferences } from '../src/notify/preferences';
import { playMessageSound } from '../src/notify/sound';

vi.mock('../src/notify/activeView');
vi.mock('../src/notify/browserPush');
vi.mock('../src/notify/preferences', () => ({ currentPreferences: vi.fn() }));
vi.mock('../src/notify/sound', () => ({ canPlay: () => true, isSoundOn: () => true, playMessageSound: vi.fn() }));

const ME = '00000000-0000-7000-8000-000000000001';
const DEFAULTS: NotifyPreferences = {
  level: 'default',
  keywords: [],
  paused_until: 0,
  hide_previews: true,
  email_digest: false,
  rooms: [],
  threads: [],
};
const MUTED: Partial<NotifyPreferences> = { rooms: [{ room: 'r', level: 'all', muted: true, favourite: false }] };
const REPLY = { text: 'hi', thread: { root: 1 } };

test.each<[Message, Partial<NotifyPreferences>, Interest]>([
  [{ text: 'hi' }, {}, 'no'],
  [{ text: 'hi' }, { level: 'all' }, 'yes'],
  [{ text: `<@${ME}>` }, {}, 'yes'],
  [{ text: `<@${ME}>` }, MUTED, 'no'],
  [{ text: '<@here>' }, { level: 'nothing' }, 'no'],
  [{ text: 'redeploy, DEPLOY!' }, { keywords: ['Deploy'] }, 'yes'],
  [{ text: 'deployment in <#id|deploy>' }, { keywords: ['deploy'] }, 'no'],
  [{ text: '明日東京へ' }, { keywords: ['東京'] }, 'yes'],
  [REPLY, { level: 'all' }, 'ifFollowing'],
  [REPLY, { ...MUTED, threads: [{ room: 'r', root: 1, level: 'all' }] }, 'yes'],
  [REPLY, { threads: [{ room: 'r', root: 1, level: 'mentions' }] }, 'no'],
])('%j in a channel with %j: %s', (message, preferences, expected) => {
  expect(interestIn({ room: 'r', kind: 'channel', message }, { ...DEFAULTS, ...preferences }, ME)).toBe(expected);
});

beforeEach(async () => {
  vi.resetAllMocks();
  vi.mocked(currentPreferences).mockReturnValue(DEFAULTS);
  vi.mocked(deliveryMode).mockReturnValue('local');
  setApp({ me: ME, here: {} });
  await forgetClaims();
});

/** Counts the sounds and notifications after three tabs receive the same message. */
async function alerts(): Promise<number[]> {
  const event: Event = { room: 'r', seq: 2, ordinal: 1, at: 0, user: 'ann', cmid: 'c', body: { message: { text: 'hi' } } };
  await Promise.all([1, 2, 3].map(() => announce({} as Engine, event)));
  return [vi.mocked(playMessageSound).mock.calls.length, vi.mocked(showLocally).mock.calls.length];
}

test.each<[ReturnType<typeof deliveryMode>, string[] | undefined, number[]]>([
  ['local', undefined, [1, 1]],
  ['push', undefined, [0, 0]],
  ['none', undefined, [1, 0]],
  ['push', ['other'], [1, 0]],
  ['local', ['other'], [1, 0]],
  ['local', ['r'], [0, 0]],
])('delivery %s while viewing %j gives %j sounds and notifications', async (mode, views, expected) => {
  vi.mocked(deliveryMode).mockReturnValue(mode);
  vi.mocked(activeViews).mockReturnValue(views);
  expect(await alerts()).toEqual(expected);
});

test('hidden previews leave out names and text', async () => {
  await alerts();
  expect(showLocally).toHaveBeenCalledWith({ room: 'r', seq: 2, silent: true });
});

test('do not disturb silences alerts, as a status and as a preference', async () => {
  setApp({ here: { [ME]: { status: 'busy' } } });
  expect(await alerts()).toEqual([0, 0]);
  setApp({ here: {} });
  vi.mocked(currentPreferences).mockReturnValue({ ...DEFAULTS, paused_until: Number.MAX_SAFE_INTEGER });
  expect(await alerts()).toEqual([0, 0]);
});
