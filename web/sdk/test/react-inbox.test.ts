// `useInbox`, and the unread counts of the other hooks.

import { expect, test, vi } from 'vitest';
import { SYSTEM_USER, type InboxPage } from '../src';
import { useInbox, useUnreadCount } from '../src/react';
import { ANN, FakeServer, ME, OTHER_ROOM, renderHook, step } from './react-harness';
import { ROOM } from './world';

const hello = { message: { text: 'hello' } };

/** Serves the inbox from the journals. The cursor is the last room's time. */
function inboxServer(isListed: (room: string) => boolean = () => true): FakeServer {
  const server = new FakeServer();
  server.fetch.mockImplementation(async (url) => {
    const { pathname, searchParams } = new URL(url);
    if (pathname !== '/v1/inbox') return Response.json({ rooms: [] });
    const all = [...server.journals.keys()]
      .filter(isListed)
      .map((room) => server.state(room))
      .toSorted((a, b) => b.at - a.at);
    const rest = all.filter(({ at }) => at < Number(searchParams.get('cursor') ?? Infinity));
    const rooms = rest
      .slice(0, Number(searchParams.get('limit') ?? 50))
      .map((state) => ({ ...state, unread: state.ordinal, participants: [] }));
    return Response.json({ rooms, cursor: rooms.length < rest.length ? String(rooms.at(-1)!.at) : undefined } satisfies InboxPage);
  });
  return server;
}

test('the inbox loads further pages, and an event moves its room to the top', async () => {
  const server = inboxServer();
  const inbox = await renderHook(server.client, () => useInbox({ limit: 1 }));
  const listed = (): unknown[] => inbox.current.rooms.map(({ room, unread }) => [room, unread]);
  expect([inbox.results[0]!.loading, inbox.current.loading, inbox.current.hasMore]).toEqual([true, false, true]);
  await step(() => Promise.all([inbox.current.loadMore(), inbox.current.loadMore()]), 2_000);
  expect([listed(), inbox.current.hasMore]).toEqual([
    [
      [OTHER_ROOM, 0],
      [ROOM, 0],
    ],
    false,
  ]);
  await step(() => server.publish(hello, { room: OTHER_ROOM }), 2_000);
  expect(listed()).toEqual([
    [OTHER_ROOM, 1],
    [ROOM, 0],
  ]);
  await step(() => server.publish(hello), 2_000);
  expect(listed()[0]).toEqual([ROOM, 1]);
  await step(() => server.client.read(ROOM, 2, 1));
  expect(listed()[0]).toEqual([ROOM, 0]);
});

test('events update a listed row without a request, unless only the server knows the result', async () => {
  const server = inboxServer();
  vi.spyOn(server.client.rest, 'profiles').mockResolvedValue([{ id: ANN, name: 'ann', display: 'Ann', admin: false, status: 'online' }]);
  const inbox = await renderHook(server.client, () => useInbox());
  await step(undefined, 3_000);
  server.fetch.mockClear();
  for (let n = 0; n < 15; n++) await step(() => server.publish(hello), 1_000);
  await step(() => server.publish({ edit: { target: 16, text: 'edited' } }));
  await step(() => server.publish({ delete: { target: 2 } }), 2_000);
  const last_message = { seq: 16, text: 'edited', author: { display: 'Ann' } };
  expect(inbox.current.rooms).toMatchObject([{ room: ROOM, head: 18, unread: 14, last_message }, { room: OTHER_ROOM }]);
  expect(server.fetch).not.toHaveBeenCalled();
  await step(() => server.publish({ delete: { target: 16 } }), 2_000);
  expect(server.fetch).toHaveBeenCalledOnce();
});

test('a response does not undo a message that overtook it', async () => {
  const server = inboxServer();
  const inbox = await renderHook(server.client, () => useInbox());
  await step(undefined, 3_000);
  const serve = server.fetch.getMockImplementation()!;
  server.fetch.mockImplementationOnce((url) => serve(url).finally(() => server.publish(hello)));
  await step(() => server.publish({ settings: {} }, { room: OTHER_ROOM }), 3_000);
  expect(inbox.current.rooms[0]).toMatchObject({ room: ROOM, last_message: { text: 'hello' } });
});

test("a change of a room's data reloads the pages down to that room, also after a missed signal", async () => {
  const THIRD = ROOM.replace(/aaaa$/, 'cccc');
  const open = new Set([ROOM, THIRD]);
  const server = inboxServer((room) => open.has(room));
  server.store({ created: { kind: 'group', settings: {}, members: [] } }, { room: THIRD });
  const inbox = await renderHook(server.client, () => useInbox({ labels: ['open', 'vip'], limit: 1 }));
  await step(() => inbox.current.loadMore(), 2_000);
  const listed = (): string[] => inbox.current.rooms.map(({ room }) => room);
  const requests = (): string[] => server.fetch.mock.calls.map(([url]) => url).filter((url) => url.includes('/v1/inbox'));
  const signal = (room: string, user: string = SYSTEM_USER): Promise<void> =>
    step(() => server.push({ signal: { room, user, kind: 'room_data', data: '' } }), 2_000);
  expect([listed(), new URL(requests()[0]!).searchParams.get('labels')]).toEqual([[THIRD, ROOM], 'open,vip']);

  const before = requests().length;
  await signal(ROOM, ANN);
  await signal(THIRD);
  expect([listed(), requests().length - before]).toEqual([[THIRD, ROOM], 1]);

  open.add(OTHER_ROOM);
  await signal(OTHER_ROOM);
  expect(listed()).toEqual([THIRD, OTHER_ROOM, ROOM]);
  open.delete(ROOM);
  await signal(ROOM);
  expect(listed()).toEqual([THIRD, OTHER_ROOM]);

  open.delete(OTHER_ROOM);
  await step(() => server.disconnect(), 20_000);
  expect(listed()).toEqual([THIRD]);
});

test('hiding names the last message that the client has, and follows other devices', async () => {
  const hidden = new Set<string>();
  const server = inboxServer((room) => !hidden.has(room));
  const inbox = await renderHook(server.client, () => useInbox());
  const listed = (): string[] => inbox.current.rooms.map(({ room }) => room);
  await step(() => server.publish(hello), 2_000);
  hidden.add(ROOM);
  await step(() => inbox.current.hide(ROOM));
  expect(server.fetch.mock.calls.map(([url]) => url)).toContain(`http://node/v1/me/hidden/${ROOM}?ordinal=1`);
  expect(listed()).toEqual([OTHER_ROOM]);
  hidden.clear();
  await step(() => server.push({ signal: { room: SYSTEM_USER, user: SYSTEM_USER, kind: 'hidden', data: ROOM } }), 2_000);
  expect(listed()).toEqual([ROOM, OTHER_ROOM]);
});

test('a failed first page is reported and retried, until the component unmounts', async () => {
  const server = inboxServer();
  const serve = server.fetch.getMockImplementation()!;
  server.fetch.mockRejectedValue(new TypeError('offline'));
  const inbox = await renderHook(server.client, () => useInbox());
  expect(inbox.current).toMatchObject({ loading: false, error: { code: 'offline' }, rooms: [] });
  await step(() => server.fetch.mockImplementation(serve), 10_000);
  expect([inbox.current.error, inbox.current.rooms.length]).toEqual([null, 2]);
  await step(() => server.fetch.mockRejectedValue(new TypeError('offline')));
  await step(() => server.publish({ settings: {} }));
  await inbox.unmount();
  const requests = server.fetch.mock.calls.length;
  await step(undefined, 60_000);
  expect(server.fetch).toHaveBeenCalledTimes(requests);
});

test('useUnreadCount leaves out own and deleted messages', async () => {
  const server = new FakeServer();
  const unread = await renderHook(server.client, () => useUnreadCount(ROOM));
  await step(() => {
    server.publish(hello);
    server.publish(hello, { user: ME });
    server.publish(hello);
    server.publish({ delete: { target: 2 } });
  });
  expect(unread.current).toBe(1);
});

test('a room that is marked as unread enters the list of unread rooms', async () => {
  const server = new FakeServer();
  const rooms: InboxPage['rooms'] = [];
  server.fetch.mockImplementation(async (url) => Response.json({ rooms: url.includes('/v1/inbox') ? rooms : [] }));
  const inbox = await renderHook(server.client, () => useInbox({ unread: true }));
  await step(undefined, 3_000);
  rooms.push({ ...server.state(ROOM), unread: 1, unread_from: 1, participants: [] });
  await step(() => server.client.rooms.setUnreadFrom(ROOM, 1), 3_000);
  expect(inbox.current.rooms).toEqual(rooms);
});
