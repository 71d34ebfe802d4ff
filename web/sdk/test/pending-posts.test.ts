// A live chat's unconfirmed messages, across pages that share a browser's storage.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Drafts } from '../src/browser/drafts';
import { UserStorage } from '../src/browser/user-storage';
import { PendingPosts } from '../src/ui/pending-posts';
import { RoomViewer } from '../src/viewer';
import { FakeBrowser } from './fake-browser';
import { elapse, Socket } from './viewer-socket';
import { ROOM, user } from './world';

const KEY = `${ROOM}/live`;
const SLOW_MODE = { code: 'forbidden', message: 'slow mode is on' };

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('window', { localStorage: new FakeBrowser().items });
});
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

/** A page that is simply left behind has crashed. */
async function openPage(head: number) {
  const sockets: Socket[] = [];
  const open = (url: string) => sockets[sockets.push(new Socket(url)) - 1] as unknown as WebSocket;
  const viewer = new RoomViewer({ url: 'https://a', room: ROOM, open, getToken: () => 'access' });
  const socket = () => sockets.at(-1)!;
  const connect = async () => {
    viewer.start();
    await elapse(0);
    socket().receive({ ready: { level: 6, user: user(1) } });
    const snapshot = { start: 'recent', from: head + 1, head, events: [], marks: [], authors: [] };
    socket().receive({ subscribed: { room: ROOM, installation: 'i', heartbeat_ms: 20_000, viewers: 1, ...snapshot } });
    await elapse(0);
  };
  await connect();
  const storage = new UserStorage(undefined, viewer.server);
  storage.open(user(1));
  const drafts = new Drafts(storage);
  return { viewer, socket, connect, storage, drafts, pending: new PendingPosts(viewer, storage, drafts, KEY) };
}

async function crashWith(...texts: string[]) {
  const { pending, socket } = await openPage(5);
  for (const text of texts) void pending.post({ text });
  await elapse(0);
  return socket().all('post');
}

test('the next page resends messages in order, with their cmids and the earlier head', async () => {
  const [one, two] = await crashWith('one', 'two');
  const { pending, socket, storage } = await openPage(9);
  void pending.resend();
  await elapse(0);
  await socket().respond('post', 'ok', { seq: 6 });
  await socket().respond('post', 'ok', { seq: 10 });
  expect(socket().all('post')).toMatchObject([
    { cmid: one!.cmid, after: 5, text: 'one' },
    { cmid: two!.cmid, after: 5, text: 'two' },
  ]);
  expect(storage.keys()).toEqual([]);
});

test('refused repeats return to the draft in order', async () => {
  await crashWith('one', 'two');
  const { pending, socket, storage, drafts } = await openPage(5);
  drafts.set(KEY, 'typed');
  void pending.resend();
  await elapse(0);
  await socket().respond('post', 'error', SLOW_MODE);
  await socket().respond('post', 'error', SLOW_MODE);
  expect(drafts.get(KEY)).toBe('one\ntwo\ntyped');
  expect(storage.keys()).toEqual([KEY]);
});

test('a page does not repeat what it is sending, and forgets a refused message', async () => {
  const { pending, socket, storage } = await openPage(5);
  const refusal = pending.post({ text: 'one' }).catch((error: unknown) => error);
  await pending.resend();
  await elapse(0);
  await socket().respond('post', 'error', SLOW_MODE);
  expect(await refusal).toMatchObject({ code: 'forbidden' });
  expect([socket().all('post').length, storage.keys()]).toEqual([1, []]);
});

test('a message survives a viewer that is stopped, also during its repeat', async () => {
  const { viewer, pending, socket, connect } = await openPage(5);
  const posted = pending.post({ text: 'one' });
  await elapse(0);
  const [first] = socket().all('post');
  viewer.stop();
  await posted;
  await connect();
  const interrupted = pending.resend();
  viewer.stop();
  await interrupted;
  await connect();
  void pending.resend();
  await elapse(0);
  expect(socket().all('post')).toMatchObject([{ cmid: first!.cmid, after: 5 }]);
});
