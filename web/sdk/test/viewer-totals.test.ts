// `RoomViewer` against scripted sockets, with `reactions: 'totals'`: snapshots, totals, pins, gaps, signals and waiting.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { SYSTEM_USER } from '../src/events';
import { NIL } from '../src/ids';
import type { Event } from '../src/types';
import { RoomViewer, type RoomViewerOptions } from '../src/viewer';
import { elapse, Socket } from './viewer-socket';
import { ROOM, user } from './world';

const ME = user(1);
const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, index) => from + index);
const event = (seq: number, body: unknown = { message: { text: `text ${seq}` } }) =>
  ({ room: ROOM, seq, ordinal: seq, at: seq, user: user(2), cmid: String(seq), body }) as Event;
const entries = (from: number, to: number) => range(from, to).map((seq) => ({ event: event(seq) }));
const likes = (seq: number, count: number, emoji: string = '👍') => ({ seq, counts: [{ emoji, count }] });
const totals = (from: number, to: number, ...changed: object[]) => ({ reaction_totals: { room: ROOM, from, to, totals: changed } });
const ready = { ready: { level: 6, user: ME, heartbeat_ms: 20_000 } };
const common = { room: ROOM, installation: 'i', heartbeat_ms: 20_000, access: { viewers: 'anyone' }, authors: [], events: [] };

function snapshot(start: string, from: number, head: number, more: object = {}) {
  const messages = start === 'resumed' ? [] : entries(from, head);
  return { snapshot: { ...common, options: {}, start, from, head, messages, pins: [], totals_from: 1, totals: [], ...more } };
}
const page = (from: number, to: number, head: number, more: object = {}) => ({
  from,
  to,
  head,
  messages: entries(from, to),
  totals: [],
  own: [],
  authors: [],
  ...more,
});

async function start(options: Partial<RoomViewerOptions> = {}) {
  const sockets: Socket[] = [];
  const open = (url: string) => sockets[sockets.push(new Socket(url)) - 1] as unknown as WebSocket;
  const viewer = new RoomViewer({ url: 'http://a', room: ROOM, open, reactions: 'totals', ...options });
  const delivered: number[] = [];
  viewer.on('message', ({ seq }) => delivered.push(seq));
  viewer.start();
  await elapse(0);
  const socket = () => sockets.at(-1)!;
  const receive = (...frames: object[]) => frames.forEach((frame) => socket().receive(frame));
  if (options.getToken) receive(ready);
  const reactions = (seq: number) => viewer.messages.find((message) => message.seq === seq)!.reactions;
  const afters = () => sockets.flatMap((each) => each.all('subscribe')).map(({ after }) => after);
  return { viewer, sockets, socket, receive, delivered, reactions, afters };
}

/** A viewer that has the messages 10 to 12. */
async function live(options: Partial<RoomViewerOptions> = {}, more: object = {}) {
  const started = await start(options);
  started.receive(snapshot('recent', 10, 12, more));
  return started;
}
const like = (seq: number, target: number, who: number, on: boolean = true) => ({
  ...event(seq, { react: { target, emoji: '👍', on } }),
  user: user(who),
});
const compactPage = (from: number, to: number, head: number, marks: Event[]) => ({
  from,
  to,
  head,
  events: range(from, to).map((seq) => event(seq)),
  marks,
  authors: [{ user: user(2), name: 'Ben' }],
});
const signedIn = { getToken: () => 'access' };

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(Math, 'random').mockReturnValue(0.999);
});
afterEach(() => {
  vi.useRealTimers().restoreAllMocks();
  vi.unstubAllGlobals();
});

test('a snapshot has finished messages, old pins, totals and custom data, and `users` still counts', async () => {
  const messages = [{ event: event(10), edited_at: 99 }, ...entries(11, 12)];
  const state = { messages, pins: entries(3, 3), totals: [likes(3, 7), likes(10, 600)], options: { custom: { score: 1 } } };
  const { viewer, receive, reactions } = await live(signedIn, state);
  receive({ own_reactions: { room: ROOM, own: [{ seq: 10, emoji: '👍' }] } });
  expect(viewer.messages.map(({ edited }) => edited)).toEqual([true, false, false]);
  expect(viewer.pins).toMatchObject([{ seq: 3, pinned: true, reactions: [{ count: 7, own: false }] }]);
  expect(reactions(10)).toEqual([{ emoji: '👍', count: 600, own: true, users: [ME, ...range(1, 599).map(() => NIL)] }]);
  expect(viewer.custom).toEqual({ score: 1 });
  receive({ viewer_options: { room: ROOM, options: {} } });
  expect(viewer.custom).toBeNull();
});

test("totals move the cursor, which the next request carries, and a member's own `react` events do not", async () => {
  const { viewer, socket, receive, reactions, delivered, afters } = await live(signedIn);
  const untouched = viewer.messages[1];
  receive({ event: event(500, { react: { target: 10, emoji: '👍', on: true } }) }, totals(13, 612, likes(10, 600)), { event: event(613) });
  receive(totals(600, 610, likes(10, 598)), totals(614, 700));
  expect([reactions(10)[0]!.count, delivered, afters()]).toEqual([600, [613], [undefined]]);
  expect(viewer.messages[1]).toBe(untouched);
  void viewer.post('hello');
  await elapse(0);
  expect(socket().all('post')).toMatchObject([{ after: 700 }]);
});

test.each([{ event: event(14) }, totals(14, 20)])('a gap before %j subscribes again, once', async (frame) => {
  const { receive, delivered, afters } = await live();
  receive(frame, { event: event(21) });
  expect([afters(), delivered]).toEqual([[undefined, 12], []]);
  receive(snapshot('resumed', 13, 21, { events: [event(13), event(21)] }), { event: event(22) });
  expect(delivered).toEqual([13, 21, 22]);
});

test('after a long gap, missed messages are paged back and delivered before the live ones', async () => {
  const { viewer, socket, receive, delivered } = await live();
  receive({ behind: { room: ROOM, head: 40 } }, snapshot('skipped', 30, 40), { event: event(41) });
  receive({ event: event(42, { delete: { target: 25 } }) });
  await socket().respond('messages', 'viewer_page', page(20, 29, 40));
  expect(delivered).toEqual([]);
  await socket().respond('messages', 'viewer_page', page(5, 19, 42));
  expect(delivered).toEqual(range(13, 41));
  expect(viewer.messages.map(({ seq }) => seq)).toEqual([...range(5, 24), ...range(26, 41)]);
  expect([socket().all('messages'), socket().all('history')]).toMatchObject([[{ before: 30 }, { before: 20 }], []]);
});

test('a skip that lost no message, or that `skipAhead` allows, fetches nothing', async () => {
  const [near, skipping] = [await live(), await live({ skipAhead: true })];
  near.receive(snapshot('skipped', 11, 14));
  skipping.receive(snapshot('skipped', 30, 40));
  expect([near.delivered, skipping.delivered]).toEqual([[13, 14], []]);
  expect([near, skipping].flatMap(({ socket }) => socket().all('messages'))).toEqual([]);
});

test('a node that lags changes neither the messages, the pins nor newer totals', async () => {
  const { viewer, receive, reactions, delivered } = await live({}, { totals: [likes(10, 5)] });
  receive(snapshot('skipped', 10, 11, { pins: entries(3, 3), totals: [likes(10, 4)] }), { event: event(12) });
  expect([viewer.messages.length, viewer.pins, reactions(10)[0]!.count, delivered]).toEqual([3, [], 5, []]);
});

test('totals that a resume does not cover are reloaded, and newer ones outlast an older page', async () => {
  const { socket, receive, reactions } = await live({}, { totals: [likes(10, 1), likes(12, 1)] });
  receive(snapshot('resumed', 13, 20, { totals_from: 12 }));
  expect(reactions(12)).toEqual([]);
  await elapse(15_000);
  receive(totals(21, 21, likes(11, 9)));
  await socket().respond('messages', 'viewer_page', page(10, 11, 20, { totals: [likes(10, 3), likes(11, 8)] }));
  expect([reactions(10)[0]!.count, reactions(11)[0]!.count, socket().all('messages')]).toMatchObject([3, 9, [{ before: 12 }]]);
});

test('a pin follows the edits, unpins and deletions that overtake it', async () => {
  const { viewer, receive } = await live();
  const pin = (seq: number, target: number, on: boolean) => ({ event: event(seq, { pin: { target, on } }) });
  const pinned = (head: number, seq: number) => ({
    pinned: { room: ROOM, head, message: { event: event(seq) }, totals: likes(seq, 2), authors: [] },
  });
  receive(pin(13, 3, true), { event: event(14, { edit: { target: 3, text: 'edited' } }) }, pinned(13, 3));
  receive(pin(15, 4, true), pin(16, 4, false), pinned(15, 4), pin(17, 11, true), pinned(17, 11));
  expect(viewer.pins.map(({ text }) => text)).toEqual(['edited', 'text 11']);
  expect(viewer.messages.map((message) => message.pinned)).toEqual([false, true, false]);
  receive({ event: event(18, { delete: { target: 3 } }) }, pin(19, 11, false));
  expect([viewer.pins, viewer.messages[1]!.pinned]).toEqual([[], false]);
});

test('an own reaction shows before its total, and is removed in the spelling that it was stored with', async () => {
  const { viewer, socket, receive, reactions } = await live(signedIn);
  const react = async (emoji: string, on: boolean) => {
    const done = viewer.react(10, emoji, on);
    await elapse(0);
    await socket().respond('react', 'ok', { seq: 13 });
    await done;
  };
  await react('❤', true);
  expect(reactions(10)).toMatchObject([{ count: 1, own: true }]);
  receive(totals(13, 15, { seq: 10, counts: [...likes(10, 2, '❤️').counts, ...likes(10, 1, '❤').counts] }));
  expect(reactions(10)).toMatchObject([{ emoji: '❤️', count: 3, own: true }]);
  await react('❤️', false);
  expect([socket().all('react').at(-1)!.emoji, reactions(10)[0]!.own]).toEqual(['❤', false]);
});

test('an anonymous viewer refuses a server that has no totals', async () => {
  const { viewer, receive } = await start();
  const errors: Error[] = [];
  viewer.on('error', (error) => errors.push(error));
  receive({ subscribed: { ...common, ...compactPage(10, 12, 12, []), start: 'recent' } });
  expect([viewer.state, errors, vi.getTimerCount()]).toMatchObject(['refused', [{ code: 'protocol_error' }], 0]);
});

test('without the option, the viewer names every user, and loads the reactions that its first frame omits', async () => {
  const { sockets, socket, receive, reactions } = await start({ reactions: undefined });
  const fan = (seq: number) => ({ ...like(seq, 10, 0), user: `fan ${seq}` });
  const marks = range(13, 612).map(fan);
  receive({ subscribed: { ...common, ...compactPage(10, 12, 612, marks.slice(0, 500)), start: 'recent' } });
  expect([sockets[0]!.url.at(-1), reactions(10)[0]!.users]).toEqual(['4', marks.slice(0, 500).map((mark) => mark.user)]);

  await socket().respond('messages', 'messages', compactPage(10, 12, 611, marks.slice(0, -1)));
  expect(reactions(10)[0]!.count, 'a page of a node that lags is not used').toBe(500);
  await elapse(5_000);
  receive({ event: { ...like(613, 10, 0, false), user: 'fan 600' } });
  await socket().respond('messages', 'messages', compactPage(10, 12, 612, marks));
  expect(reactions(10)[0]!.users).toEqual(marks.map((mark) => mark.user).filter((id) => id !== 'fan 600'));
  expect(socket().all('messages')).toMatchObject([1, 2].map(() => ({ before: 613, limit: 3 })));
});

test('a first frame with all reactions costs no page', async () => {
  const { socket, receive, reactions } = await start({ reactions: undefined });
  receive({ subscribed: { ...common, ...compactPage(10, 12, 13, [like(13, 10, 4)]), start: 'recent' } });
  await elapse(1_000);
  expect([reactions(10)[0]!.users, socket().all('messages')]).toEqual([[user(4)], []]);
});

test("only the server's signals are emitted, and floating reactions are sent in bounded batches", async () => {
  const { viewer, socket, receive } = await live(signedIn);
  const received: unknown[] = [];
  viewer.on('signal', (signal) => received.push(signal));
  viewer.on('floatingReactions', (counts) => received.push(counts));
  const signal = (from: string, kind: string, data: string) => ({ signal: { room: ROOM, user: from, kind, data } });
  receive(signal(user(2), 'app.goal', 'forged'), signal(SYSTEM_USER, 'call', ''), signal(SYSTEM_USER, 'app.goal', '7'));
  receive(signal(SYSTEM_USER, 'floating_reactions', '{"counts":{"🎉":4}}'));
  expect(received).toEqual([{ kind: 'app.goal', data: '7' }, { '🎉': 4 }]);

  const sent = () => socket().all('rpc');
  void viewer.sendFloatingReaction('👍');
  await elapse(1);
  for (let taps = 0; taps < 12; taps++) void viewer.sendFloatingReaction('🎉');
  await elapse(490);
  expect(sent()).toHaveLength(1);
  await elapse(20);
  expect(sent().map(({ data }) => data)).toEqual(['{"counts":{"👍":1}}', '{"counts":{"🎉":10}}']);
});

test('an anonymous viewer who waits reconnects with growing delays, under the name of its tenant', async () => {
  const { viewer, sockets, socket, receive } = await start({ room: undefined, name: 'stage', workspace: 'acme', wait: true });
  expect(socket().all('subscribe')).toMatchObject([{ name: 'acme\nstage' }]);
  for (const delayMs of [3_000, 6_000, 12_000, 23_000, 30_000, 30_000]) {
    const count = sockets.length;
    receive({ error: { id: 1, code: 'not_found' } });
    await elapse(delayMs - 100);
    expect([viewer.state, sockets.length]).toEqual(['waiting', count]);
    await elapse(100);
    expect(sockets).toHaveLength(count + 1);
  }
  receive(snapshot('recent', 10, 12));
  expect(viewer.state).toBe('live');
});

test('a signed-in viewer waits on its connection, also after the room has closed again', async () => {
  const { viewer, sockets, receive, afters } = await start({ ...signedIn, wait: true });
  receive({ error: { id: 1, code: 'not_found' } });
  await elapse(4_000);
  receive(snapshot('recent', 10, 12), { unsubscribed: { room: ROOM, reason: 'closed' } });
  await expect(viewer.post('no')).rejects.toMatchObject({ code: 'offline' });
  viewer.probe();
  expect([viewer.state, sockets.length, afters()]).toEqual(['waiting', 1, [undefined, undefined, 12]]);
  receive({ error: { id: 1, code: 'not_found' } });
  viewer.stop();
  expect(vi.getTimerCount()).toBe(0);
});

test('links to attachments share one token, which is replaced before it expires', async () => {
  let issued = 0;
  vi.stubGlobal('fetch', () => Promise.resolve(Response.json({ token: `t${++issued}` })));
  const { viewer } = await live(signedIn, { access: { viewers: 'signed_in' } });
  const links = await Promise.all([viewer.attachmentUrl(10, 'f'), viewer.attachmentUrl(10, 'f', 'preview')]);
  const base = `http://a/v1/rooms/${ROOM}/messages/10/attachments/f`;
  expect(links).toEqual([`${base}/original?token=t1`, `${base}/preview?token=t1`]);
  vi.setSystemTime(Date.now() + 600_000);
  expect(await viewer.attachmentUrl(10, 'f')).toBe(`${base}/original?token=t2`);
});
