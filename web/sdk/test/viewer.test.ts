// `RoomViewer` against scripted sockets at protocol level 4: ordering, gaps, failover, tokens and writes.

import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { foldOf } from '../src/fold';
import { LIMITS } from '../src/generated/types';
import type { Event } from '../src/types';
import { RoomViewer, type RoomViewerOptions } from '../src/viewer';
import { MessageList } from '../src/viewer/messages';
import { Sequencer } from '../src/viewer/sequencer';
import { elapse, Socket } from './viewer-socket';
import { journal, page, ROOM, user } from './world';

/** Seq 1 creates the room; every later event is a message. */
const all = journal(Array.from({ length: 99 }, (_, n) => ({ kind: 0, who: n === 10 ? 2 : 1, what: n + 2 })));
const events = (from: number, to: number) => all.slice(from - 1, to);
const seqs = (from: number, to: number) => events(from, to).map(({ seq }) => seq);
const at = (seq: number, body: unknown) => ({ ...all[1]!, seq, body }) as Event;
const authors = [{ user: user(1), name: 'Ann' }];

const subscribed = (start: string, from: number, head: number, more: object = {}) => ({
  subscribed: {
    room: ROOM,
    installation: 'i',
    heartbeat_ms: 20_000,
    viewers: 1,
    start,
    from,
    head,
    events: events(from, head),
    marks: [],
    authors,
    ...more,
  },
});
const ready = (level = 6) => ({ ready: { level, user: user(1) } });

async function start(options: Partial<RoomViewerOptions> = {}) {
  const sockets: Socket[] = [];
  const open = (url: string) => sockets[sockets.push(new Socket(url)) - 1] as unknown as WebSocket;
  const viewer = new RoomViewer({ url: ['https://a/chat/', 'ws://b/v1/ws'], room: ROOM, open, ...options });
  const [emitted, notices]: [number[], unknown[]] = [[], []];
  viewer.on('event', ({ seq }) => emitted.push(seq));
  viewer.on('skipped', (gap) => notices.push(gap));
  viewer.on('reset', () => notices.push('reset'));
  viewer.start();
  await elapse(0);
  const socket = () => sockets.at(-1)!;
  const drop = async (code = 1006) => {
    socket().onclose!({ code });
    await elapse(1_000);
  };
  return { viewer, sockets, socket, drop, emitted, notices, listed: () => viewer.messages.map(({ seq }) => seq) };
}

/** A viewer that has the messages 2 to 5. */
async function live(options: Partial<RoomViewerOptions> = {}) {
  const started = await start(options);
  if (options.getToken) started.socket().receive(ready());
  started.socket().receive(subscribed('recent', 2, 5));
  return started;
}

beforeEach(() => {
  vi.useFakeTimers();
  // Leaves the addresses in their order, and makes every back-off as long as it can be.
  vi.spyOn(Math, 'random').mockReturnValue(0.999);
});
afterEach(() => void vi.useRealTimers().restoreAllMocks());

test('the sequencer releases every event once and in order, in whatever order they come', async () => {
  await fc.assert(
    fc.property(fc.shuffledSubarray([...events(1, 30), ...events(1, 30)], { minLength: 60 }), (arrivals) => {
      const sequencer = new Sequencer();
      sequencer.restart(3);
      expect([...sequencer.accept(arrivals)]).toEqual(events(4, 30));
      expect(sequencer.hasGap).toBe(false);
    }),
    { seed: Number(process.env.FUZZ_SEED ?? 1) },
  );
});

test('the list agrees with the fold that the state hash uses', async () => {
  const step = fc.record({ kind: fc.nat(9), who: fc.nat(4), what: fc.nat(50) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
      const [log, list] = [journal(steps), new MessageList(8)];
      for (const event of log) list.apply(event);
      const expected = [...foldOf(ROOM, log).messages].filter(([seq, { deleted }]) => seq >= list.from && !deleted);
      expect(list.all.length).toBeLessThanOrEqual(8);
      expect(list.all.map(({ seq, text, pinned, reactions }) => [seq, text, pinned, reactions.length])).toEqual(
        expected.map(([seq, { text, pinned, reactions }]) => [seq, text, pinned, reactions.size]),
      );
    }),
    { seed: Number(process.env.FUZZ_SEED ?? 1) },
  );
});

test('names may follow their messages, unchanged messages keep their identity, and foreign frames are ignored', async () => {
  const { viewer, socket, emitted } = await live();
  const [first] = viewer.messages;
  socket().receive({ events: { room: ROOM, events: events(4, 12) } });
  for (const frame of ['nudge', { nudge: null }, { event: { ...all[12], room: 'other' } }, { viewers: { room: 'other', count: 9 } }])
    socket().receive(frame);
  socket().receive({ event: at(13, 'frozen') });
  expect(viewer.messages.at(-1)!.author).toBe('');
  socket().receive({ authors: { room: ROOM, authors: [{ user: user(2), name: 'Ben' }] } });
  expect([viewer.messages.at(-1)!.author, viewer.viewers, emitted]).toEqual(['Ben', 1, seqs(6, 13)]);
  expect(viewer.messages[0]).toBe(first);
});

test('after a failure it resumes on the next node, even one that lags', async () => {
  const { viewer, sockets, socket, drop, emitted, notices } = await live({ skipAhead: true });
  await drop();
  expect([viewer.state, ...sockets.map(({ url }) => url)]).toEqual(['reconnecting', 'wss://a/chat/v1/ws?level=4', 'ws://b/v1/ws?level=4']);
  expect(socket().all('subscribe')).toMatchObject([{ after: 5 }]);
  socket().receive(subscribed('resumed', 6, 8));
  await drop();
  socket().receive(subscribed('skipped', 2, 6));
  socket().receive({ events: { room: ROOM, events: events(7, 9) } });
  expect([viewer.state, emitted, notices]).toEqual(['live', seqs(6, 9), []]);
});

test('a viewer that fell behind fetches the gap, through rate limits and a reconnect, and then the names', async () => {
  const { viewer, socket, drop, emitted } = await live();
  socket().receive({ behind: { room: ROOM, head: 40 } });
  expect(socket().all('subscribe').at(-1)).toMatchObject({ after: 5 });
  socket().receive(subscribed('skipped', 30, 40));
  socket().receive({ event: all[40] });
  await socket().respond('history', 'error', { code: 'rate_limited', retry_after_ms: 3_000 });
  await elapse(2_999);
  expect(socket().all('history')).toHaveLength(1);
  await elapse(1);
  await socket().respond('history', 'history', page(all, 6, 20, 41));
  await drop();
  socket().receive(subscribed('skipped', 30, 41));
  expect(socket().all('history')).toMatchObject([{ after: 20 }]);
  await socket().respond('history', 'history', page(all, 21, 40, 41));
  expect(emitted).toEqual(seqs(6, 41));
  expect(socket().all('messages')).toMatchObject([{ before: 13 }]);
  await socket().respond('messages', 'messages', { ...page(all, 1, 12, 41), authors: [{ user: user(2), name: 'Ben' }] });
  expect(new Set(viewer.messages.map(({ author }) => author))).toEqual(new Set(['Ann', 'Ben']));
});

test('with `skipAhead` it jumps, reports the gap, and applies a deletion that overtakes an older page', async () => {
  const { viewer, socket, emitted, notices, listed } = await live({ skipAhead: true, maxMessages: 5 });
  socket().receive({ behind: { room: ROOM, head: 40 } });
  socket().receive(subscribed('skipped', 30, 40));
  expect([notices, emitted, listed(), viewer.hasOlder]).toEqual([[{ from: 6, to: 40 }], [], seqs(36, 40), true]);
  void viewer.loadOlder();
  socket().receive({ event: at(41, { delete: { target: 35 } }) });
  await socket().respond('messages', 'messages', { ...page(all, 2, 35, 40), authors });
  expect(listed()).toEqual([...seqs(15, 34), ...seqs(36, 40)]);
  viewer.trim();
  expect(listed()).toEqual(seqs(36, 40));
});

test('another installation restarts the list without mixing the two histories', async () => {
  const { socket, drop, emitted, notices, listed } = await live();
  await drop();
  socket().receive(subscribed('resumed', 6, 8, { installation: 'restored' }));
  expect(
    socket()
      .all('subscribe')
      .map(({ after }) => after),
  ).toEqual([5, undefined]);
  socket().receive(subscribed('recent', 7, 8, { installation: 'restored' }));
  expect([notices, emitted, listed()]).toEqual([['reset'], [], [7, 8]]);
});

test('it pings within each heartbeat although events arrive, and leaves a silent node', async () => {
  const { sockets } = await live();
  for (const event of events(6, 24)) {
    sockets[0]!.receive({ event });
    await elapse(1_000);
  }
  expect([sockets[0]!.all('ping').length, sockets[0]!.closed]).toEqual([1, false]);
  await elapse(46_000);
  expect([sockets[0]!.closed, sockets.length > 1]).toEqual([true, true]);
});

test('it waits as long as a draining or full node asks, and backs off from nodes that never respond', async () => {
  const { viewer, sockets, socket } = await live();
  socket().receive({ reconnect: { delay_ms: 5_000 } });
  await elapse(4_999);
  expect(sockets).toHaveLength(1);
  await elapse(1);
  await socket().respond('subscribe', 'error', { code: 'too_many_connections', retry_after_ms: 30_000 });
  await elapse(29_999);
  expect(sockets).toHaveLength(2);
  // The first three silent sockets get 20, 40 and 80 s.
  await elapse(180_000);
  expect(sockets.length).toBeGreaterThan(5);
  expect(sockets.length).toBeLessThan(14);
  viewer.stop();
  expect([vi.getTimerCount(), sockets.every(({ closed }) => closed)]).toEqual([0, true]);
});

test.each([
  [{ error: { id: 1, code: 'not_found' } }, 'closed'],
  [{ error: { id: 1, code: 'forbidden' } }, 'banned'],
  [{ error: { id: 1, code: 'token_expired' } }, 'expired'],
  [{ error: { id: 0, code: 'bad_request' } }, 'refused'],
  [ready(5), 'refused'],
])('%j is final: %s', async (frame, state) => {
  const { viewer, socket } = await start({ url: 'http://a' });
  socket().receive(frame);
  expect([viewer.state, vi.getTimerCount()]).toEqual([state, 0]);
});

test('a token source that fails or hangs is asked again, and one whose tokens are refused is given up', async () => {
  const getViewerToken = vi.fn<() => Promise<string>>().mockResolvedValue('refused');
  getViewerToken.mockRejectedValueOnce(new Error('502')).mockReturnValueOnce(new Promise(() => undefined));
  const { viewer, sockets, socket } = await start({ getViewerToken });
  await elapse(12_000);
  while (viewer.state === 'connecting') {
    await socket().respond('subscribe', 'error', { code: 'token_expired' });
    const tried = sockets.length;
    while (viewer.state === 'connecting' && sockets.length === tried) await elapse(100);
  }
  expect([viewer.state, sockets.length, getViewerToken.mock.calls.length]).toEqual(['expired', 3, 5]);
});

test('a write is resent unchanged after a reconnect, unless its event has arrived', async () => {
  const { viewer, socket, drop } = await live({ getToken: () => 'access' });
  const posts = Promise.all([viewer.post('stored'), viewer.post('lost')]);
  await elapse(0);
  const [stored, lost] = socket().all('post');
  await drop();
  socket().receive(ready());
  socket().receive(subscribed('resumed', 6, 6, { events: [{ ...all[5], cmid: stored!.cmid }] }));
  await elapse(0);
  expect(socket().all('post')).toEqual([{ ...lost, id: expect.any(Number) }]);
  await socket().respond('post', 'ok', { seq: 7 });
  expect(await posts).toEqual([6, 7]);
});

test('slow mode rejects with its delay, a ban rejects what is unconfirmed, and anonymous viewers cannot write', async () => {
  const { viewer, socket } = await live({ getToken: () => 'access' });
  const slow = viewer.post('too soon').catch((error: unknown) => error);
  await elapse(0);
  await socket().respond('post', 'error', { code: 'forbidden', message: 'slow mode is on', retry_after_ms: 9_000 });
  expect(await slow).toMatchObject({ code: 'forbidden', retryAfterMs: 9_000 });
  const unconfirmed = viewer.react(2, '👍');
  socket().receive({ unsubscribed: { room: ROOM, reason: 'banned' } });
  await expect(unconfirmed).rejects.toMatchObject({ code: 'offline' });
  expect(viewer.state).toBe('banned');
  await expect((await live()).viewer.post('no')).rejects.toMatchObject({ code: 'unauthenticated' });
});

test('a write that is too large for the socket is rejected, and the viewer carries on', async () => {
  const { viewer, socket, drop } = await live({ url: 'https://a', getToken: () => 'access' });
  const codeOf = (length: number) => viewer.post('é'.repeat(length)).catch(({ code }: { code: string }) => code);
  const beyondProtocol = codeOf(LIMITS.MESSAGE_BYTES_MAX / 2);
  await elapse(0);
  expect(socket().all('post').length).toBe(0);
  expect(await beyondProtocol).toBe('too_long');

  // An operator can configure a lower limit, which the client learns only from the close code.
  const results = Promise.all([codeOf(5_000), codeOf(5)]);
  await elapse(0);
  await drop(1009);
  socket().receive(ready());
  socket().receive(subscribed('resumed', 6, 5));
  await elapse(0);
  expect(socket().all('post')).toEqual([expect.not.objectContaining({ prev: expect.anything() })]);
  await socket().respond('post', 'ok', { seq: 6 });
  expect(await results).toEqual(['too_long', 6]);
});
