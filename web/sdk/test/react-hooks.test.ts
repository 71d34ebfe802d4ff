// The provider, and the hooks for rooms, typing, presence, names and open rooms.

import { expect, test, vi } from 'vitest';
import { RequestError, uuidv7, type Profile } from '../src';
import {
  useConnection,
  useDisplayName,
  useMessages,
  usePresence,
  useRoom,
  useRooms,
  useRoomViewer,
  useTotalUnread,
  useTyping,
} from '../src/react';
import { RoomViewer } from '../src/viewer';
import { ANN, BOB, FakeServer, ME, OTHER_ROOM, renderHook, step } from './react-harness';
import { ROOM } from './world';

const profile = (id: string, display: string): Profile => ({ id, name: 'name', display, admin: false, status: 'online' });

test('in StrictMode, providers share one socket, which closes with the last of them', async () => {
  const server = new FakeServer();
  const [start, complaints] = [vi.spyOn(server.client, 'start'), vi.spyOn(console, 'error')];
  const first = await renderHook(server.client, useConnection);
  expect(start).toHaveBeenCalledTimes(2);
  const second = await renderHook(server.client, useConnection);
  await first.unmount();
  expect(second.current).toEqual({ state: 'open', user: ME, stopped: null, error: null });
  expect(server.openSockets).toBe(1);
  await second.unmount();
  expect(server.openSockets).toBe(0);
  expect(complaints).not.toHaveBeenCalled();
});

test('useConnection reports a failing token source, the recovery, and a revocation', async () => {
  const server = new FakeServer();
  const access = vi.spyOn(server.client.auth, 'access').mockRejectedValue(new Error('no token'));
  const status = await renderHook(server.client, useConnection);
  expect(status.current).toMatchObject({ state: 'waiting', user: null, error: { message: 'no token' } });
  await step(() => access.mockResolvedValue('token'), 1_000);
  expect(status.current).toMatchObject({ state: 'open', error: null });
  await step(() => server.disconnect(4102));
  expect(status.current).toMatchObject({ state: 'stopped', stopped: 'revoked' });
});

test('unmounting the provider sends the read marker that was still being delayed', async () => {
  const server = new FakeServer();
  server.storeMessages(1);
  await (await renderHook(server.client, () => useMessages(ROOM, { autoRead: true }))).unmount();
  expect(server.requests('read')).toMatchObject([{ room: ROOM, seq: 2 }]);
});

test('rooms are ordered by activity, with their unread counts', async () => {
  const server = new FakeServer();
  const [rooms, total] = [await renderHook(server.client, useRooms), await renderHook(server.client, useTotalUnread)];
  const quiet = await renderHook(server.client, () => useRoom(OTHER_ROOM));
  const renders = quiet.results.length;
  expect(rooms.current.map(({ id }) => id)).toEqual([OTHER_ROOM, ROOM]);
  await step(() => server.publish({ message: { text: `Hello <@${ME}>` } }));
  expect(rooms.current[0]).toMatchObject({ id: ROOM, unread: 1, mentions: 1 });
  expect(rooms.current[1]).toBe(quiet.current);
  expect([total.current, quiet.results.length]).toEqual([1, renders]);
  await step(() => server.publish({ settings: { name: 'Old', archived: true } }));
  expect([rooms.current[0]!.name, total.current]).toEqual(['Old', 0]);
  await step(() => server.publish({ member: { user: ME, role: null, members: 2 } }));
  expect(rooms.current).toEqual([quiet.current]);
});

test('the show list has the rooms of all mounted components', async () => {
  const server = new FakeServer();
  const shown = (): string[] => server.requests('show').at(-1)!.rooms;
  const list = await renderHook(server.client, () => useMessages(ROOM));
  const typing = await renderHook(server.client, () => [useTyping(ROOM), useTyping(OTHER_ROOM), useTyping('mistyped')]);
  await list.unmount();
  expect(shown()).toEqual([ROOM, OTHER_ROOM]);
  await typing.update(() => [useTyping(OTHER_ROOM), useTyping(OTHER_ROOM), useTyping('mistyped')]);
  expect(shown()).toEqual([OTHER_ROOM]);
});

test("typing leaves out the user, and ends with the typist's message, with silence and with the connection", async () => {
  const server = new FakeServer();
  const typing = await renderHook(server.client, () => useTyping(ROOM));
  const announce = (): void => server.push({ typing: { room: ROOM, users: [ME, ANN, BOB], count: 5 } });
  await step(announce, 5_000);
  const { current } = typing;
  expect(current).toMatchObject({ users: [ANN, BOB], count: 4 });
  await step(announce, 5_000);
  expect(typing.current).toBe(current);
  await step(() => server.publish({ message: { text: 'done' } }));
  expect(typing.current).toMatchObject({ users: [BOB], count: 3 });
  await step(undefined, 1_000);
  expect(typing.current.count).toBe(0);
  await step(() => [announce(), typing.current.setTyping(true), server.disconnect()]);
  expect(typing.current.count).toBe(0);
  expect(server.requests('typing')).toEqual([{ room: ROOM, on: true }]);
});

test('presence watches are merged, restored after a reconnect, and dropped with their last component', async () => {
  const server = new FakeServer();
  const watches = (): string[][] => server.requests('watch').map(({ users }) => users);
  const ann = await renderHook(server.client, () => usePresence(ANN));
  const both = await renderHook(server.client, () => [usePresence(ANN), usePresence(BOB), usePresence(undefined), usePresence('mistyped')]);
  await step(undefined, 1_000);
  expect(watches().at(-1)).toEqual([ANN, BOB]);
  await step(() => server.push({ presence: { users: [{ user: ANN, status: 'away' }] } }));
  const renders = ann.results.length;
  await step(() => server.push({ presence: { users: [{ user: BOB, status: 'busy' }] } }));
  expect(both.current.map((each) => each?.status)).toEqual(['away', 'busy', undefined, undefined]);
  expect(ann.results).toHaveLength(renders);
  const before = watches().length;
  await both.unmount();
  await step(undefined, 1_000);
  await step(() => server.disconnect(), 1_000);
  expect(watches().slice(before)).toEqual([[ANN], [ANN]]);
  expect((await renderHook(server.client, () => usePresence(BOB))).current).toBeUndefined();
});

test('names are fetched in one batch, again after a failure, and not again while cached', async () => {
  const server = new FakeServer();
  const fetch = vi.spyOn(server.client.rest, 'profiles').mockResolvedValue([profile(ANN, 'Ann'), profile(BOB, 'Bob')]);
  fetch.mockRejectedValueOnce(new RequestError('offline', 'no network'));
  const unknown = uuidv7();
  const names = await renderHook(server.client, () => [
    useDisplayName(ANN),
    useDisplayName(BOB),
    useDisplayName(unknown),
    useDisplayName(''),
  ]);
  await step(undefined, 10_000);
  expect(names.current).toEqual(['Ann', 'Bob', '', '']);
  await renderHook(server.client, () => [useDisplayName(ANN), useDisplayName(unknown)]);
  await step(undefined, 5 * 60_000);
  expect(fetch.mock.calls).toEqual([[[ANN, BOB, unknown]], [[ANN, BOB, unknown]]]);
  fetch.mockResolvedValue([profile(ANN, 'Anna')]);
  await renderHook(server.client, () => useDisplayName(ANN));
  expect(names.current[0]).toBe('Anna');
});

test('useRoomViewer follows an open room while it is mounted, and merges a burst into few renders', async () => {
  const server = new FakeServer();
  const socket = { readyState: 1, send: vi.fn(), close: vi.fn() } as unknown as WebSocket;
  const push = (frame: object): unknown => socket.onmessage!({ data: JSON.stringify(frame) } as MessageEvent);
  const viewer = new RoomViewer({ url: 'http://node', room: ROOM, open: () => socket });
  const view = await renderHook(null, () => useRoomViewer(viewer));
  const page = { from: 1, head: 1, events: [], marks: [], authors: [{ user: ANN, name: 'Ann' }] };
  await step(() => socket.onopen!({} as never));
  await step(
    () => push({ subscribed: { id: 1, room: ROOM, installation: 'i', heartbeat_ms: 20_000, viewers: 7, start: 'recent', ...page } }),
    50,
  );
  expect(view.current).toMatchObject({ state: 'live', viewers: 7, messages: [] });
  const before = view.results.length;
  for (let n = 0; n < 20; n++) await step(() => push({ event: server.store({ message: { text: String(n) } }) }), 1);
  await step(undefined, 50);
  expect(view.current.messages).toHaveLength(20);
  expect(view.current.messages[19]).toMatchObject({ text: '19', author: 'Ann' });
  expect(new Set(view.results.slice(before)).size).toBeLessThanOrEqual(2);
  await view.unmount();
  expect(viewer.state).toBe('idle');
});
