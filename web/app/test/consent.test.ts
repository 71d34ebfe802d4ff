// Message requests, first-run settings, and the controls that the permission rules hide.

import {
  ASSISTANT_USER,
  Client,
  RequestError,
  SYSTEM_USER,
  type Event,
  type RoomRequest,
  type RoomState,
  type ServerEvent,
} from '@hubbub/sdk';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { finishFirstRun } from '../src/admin/finishFirstRun';
import { isFirstRun, markFirstRun } from '../src/model/firstRun';
import { HiddenRooms, useRequests } from '../src/model/hiddenRooms';
import { canDelete, canModerate, canResolve, isModeratorReason } from '../src/model/permissions';
import { setApp, START } from '../src/model/state';

const state = (room: string, more: Partial<RoomState> = {}): RoomState => ({
  room,
  kind: 'group',
  settings: {},
  role: 'owner',
  head: 0,
  ordinal: 0,
  at: 1,
  read_seq: 0,
  read_ordinal: 0,
  members: 2,
  ...more,
});
const request = (room: string, declined = false): RoomRequest => ({ room, from: 'stranger', at: 1, declined });
const event = (room: string, seq: number, body: unknown) => ({
  event: { room, seq, ordinal: seq, at: 2, user: 'stranger', body } as Event,
});

beforeEach(() => {
  const items = new Map<string, string>();
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: items.set.bind(items),
    removeItem: items.delete.bind(items),
  });
  vi.useFakeTimers();
  setApp(START);
  useRequests.setState({}, true);
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

function connect() {
  const client = new Client({ base: 'http://server' });
  client.rooms.me = 'me';
  const responses: { resolve: (value: unknown) => void; reject: (error: unknown) => void }[] = [];
  vi.spyOn(client.auth, 'ask').mockImplementation(() => new Promise((resolve, reject) => responses.push({ resolve, reject })));
  vi.spyOn(client.connection, 'state', 'get').mockReturnValue('open');
  const hidden = new HiddenRooms(client, () => undefined);
  const receive = (frame: ServerEvent): void =>
    (client.connection as unknown as { emit(name: string, value: unknown): void }).emit('said', frame);
  const signal = (): void => receive({ signal: { room: '', user: SYSTEM_USER, kind: 'requests', data: '' } });
  const respond = async (index: number, ...requests: RoomRequest[]): Promise<void> => {
    responses[index]!.resolve({ requests });
    await vi.advanceTimersByTimeAsync(0);
  };
  return { client, hidden, receive, signal, respond, responses };
}

test('a room that overtakes the list waits for it, and a late response is ignored', async () => {
  const { client, hidden, receive, signal, respond } = connect();
  receive({ room: state('shown') });
  setApp({ rooms: { shown: client.rooms.all.get('shown')! } });
  signal();
  signal();
  for (const room of [state('space', { kind: 'workspace' }), state('channel', { settings: { workspace: 'space' } }), state('friendly')])
    receive({ room });
  const hiddenRooms = (): string[] => [...client.rooms.all.keys()].filter((room) => hidden.has(room));
  expect(hiddenRooms()).toEqual(['space', 'channel', 'friendly']);
  await respond(1, request('space'));
  await respond(0);
  expect(hiddenRooms()).toEqual(['space', 'channel']);
  hidden.clear();
  expect([hiddenRooms(), localStorage.getItem('hubbub.requests')]).toEqual([[], null]);
});

test('a failed refresh keeps the list and is retried', async () => {
  const { hidden, signal, respond, responses } = connect();
  signal();
  await respond(0, request('direct', true));
  signal();
  responses[1]!.reject(new RequestError('offline', ''));
  await vi.advanceTimersByTimeAsync(0);
  expect([hidden.has('direct'), hidden.has('other')]).toEqual([true, false]);
  await vi.advanceTimersByTimeAsync(5_000);
  await respond(2);
  expect(hidden.has('direct')).toBe(false);
});

test.each([true, false])('receipts, markers and typing notices are withheld: %s', async (pending) => {
  const { client, receive, signal, respond } = connect();
  const tell = vi.spyOn(client.connection, 'tell').mockReturnValue();
  const send = vi.spyOn(client.connection, 'request').mockResolvedValue({} as ServerEvent);
  signal();
  receive({ room: state('room') });
  await respond(0, ...(pending ? [request('room')] : []));
  receive(event('room', 1, { message: { text: 'hello' } }));
  await vi.advanceTimersByTimeAsync(3_000);
  client.typing('room', true);
  client.read('room', 1, 1);
  client.unread('room', 1);
  expect([...tell.mock.calls, ...send.mock.calls].map(([name]) => name)).toEqual(pending ? [] : ['delivered', 'typing', 'read', 'unread']);
});

test('a deleted workspace and its channels are hidden before the user is removed', () => {
  const { hidden, receive } = connect();
  for (const room of [state('space', { kind: 'workspace' }), state('channel', { settings: { workspace: 'space' } }), state('other')])
    receive({ room });
  receive(event('space', 1, { room_deleted: { workspace: 'space' } }));
  expect(['space', 'channel', 'other'].map((room) => hidden.has(room))).toEqual([true, true, false]);
  receive(event('channel', 1, { member: { user: 'me', role: null, members: 0 } }));
  expect(hidden.has('channel')).toBe(false);
});

test('first-run settings are retried, and stay due until the server has them', async () => {
  const api = { updateServerSettings: vi.fn().mockRejectedValue(new RequestError('offline', '')) };
  markFirstRun('ann');
  await finishFirstRun(api, 'ben');
  expect(api.updateServerSettings).not.toHaveBeenCalled();
  await Promise.all([expect(finishFirstRun(api, 'ann')).rejects.toMatchObject({ code: 'offline' }), vi.runAllTimersAsync()]);
  expect([api.updateServerSettings.mock.calls.length, isFirstRun('ann')]).toEqual([4, true]);
  api.updateServerSettings.mockResolvedValue({});
  await finishFirstRun(api, 'ann');
  expect(api.updateServerSettings).toHaveBeenLastCalledWith({ message_requests: true });
  expect(isFirstRun('ann')).toBe(false);
});

test('neither user of a direct room moderates the other', () => {
  const direct = (peer: string): RoomState => state('room', { kind: 'direct', peer });
  expect(['ben', 'me', ASSISTANT_USER].map((peer) => canModerate(direct(peer), 'me'))).toEqual([false, true, true]);
  expect([canModerate(state('group'), 'me'), canModerate(state('group', { role: 'member' }), 'me')]).toEqual([true, false]);
  expect([direct('ben'), state('group'), state('group', { role: 'moderator' })].map((room) => canDelete(room, undefined))).toEqual([
    false,
    true,
    false,
  ]);
  expect([isModeratorReason(direct('ben'), [], 'me', 'ben'), isModeratorReason(direct('ben'), [], 'me', SYSTEM_USER)]).toEqual([
    false,
    true,
  ]);
});

test('an author’s own reason shows only if they moderate, and only owners resolve reports about themselves', () => {
  const members = [
    { user: 'ann', role: 'moderator' },
    { user: 'ben', role: 'member' },
  ] as Parameters<typeof isModeratorReason>[1];
  const shows = (author: string, deleter: string): boolean => isModeratorReason(state('group'), members, author, deleter);
  expect([shows('ben', 'ann'), shows('ann', 'ann'), shows('ben', 'ben'), shows('gone', 'gone')]).toEqual([true, true, false, false]);
  const moderated = state('space', { role: 'moderator' });
  expect([canResolve('me', 'me', moderated), canResolve('ben', 'me', moderated), canResolve('me', 'me', state('space'))]).toEqual([
    false,
    true,
    true,
  ]);
});
