// Reaction counts from the server's totals and later events, in a `Rooms` against a model of the server.

import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RequestError } from '../src/codes';
import { marksOf } from '../src/log';
import { mark, type Marks } from '../src/marks';
import { REACTION_EVENTS_MAX, standing, type Reaction } from '../src/reactions';
import { askPage, type Ask } from '../src/rest';
import { Rooms } from '../src/rooms';
import type { Event, EventBody, MessageReactions, Page, Ready, RoomState } from '../src/types';

const ROOM = 'room';
const ME = 'user 0';
const REFRESH_MS = 20_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A room whose only message has seq 1. Like the server, it stores repeated reactions too. */
class World {
  readonly events: Event[] = [];
  readonly reactors = new Map<string, Set<string>>();
  readonly refreshes = vi.fn(async () => [this.totals()]);
  readonly rooms = new Rooms({
    history: async ({ after, limit = 60 }) => this.page(after ?? Math.max(0, this.events.length - limit), limit),
    compactHistory: async () => ({ ...this.page(0, 1), to: this.events.length }),
    reactionTotals: this.refreshes,
    stateHash: async () => '',
  });
  /** Answers like a 0.6.0 node. */
  sendsMarks = false;
  usersMax = 20;

  constructor() {
    this.append(ME, { message: { text: 'news' } });
  }

  append(user: string, body: EventBody, cmid = 'cmid'): Event {
    const event = { room: ROOM, seq: this.events.length + 1, ordinal: 1, at: 0, user, cmid, body };
    this.events.push(event);
    return event;
  }

  react(who: number, emoji = '👍', on = true): Event {
    const users = this.reactors.get(emoji) ?? new Set();
    this.reactors.set(emoji, users);
    if (on) users.add(`user ${who}`);
    else users.delete(`user ${who}`);
    return this.append(`user ${who}`, { react: { target: 1, emoji, on } });
  }

  crowd(count: number, emoji?: string): this {
    for (let who = 1; who <= count; who++) this.react(who, emoji);
    return this;
  }

  erase(who: number, emoji: string): Event {
    this.reactors.get(emoji)!.delete(`user ${who}`);
    return this.append(`user ${who}`, 'erased', '65726173-6564-8000-8000-000000000000');
  }

  totals(): MessageReactions {
    const totals = [...this.reactors].map(([emoji, all]) => ({
      emoji,
      count: all.size,
      users: [...all].slice(0, this.usersMax),
      own: all.has(ME),
    }));
    return { seq: 1, as_of: this.events.length, totals: totals.filter(({ count }) => count > 0) };
  }

  page(after: number, limit: number): Page {
    const events = this.events.slice(after, after + limit);
    const page = { room: ROOM, from: after + 1, to: after + events.length, head: this.events.length, ordinal: 1, events, marks: [] };
    if (after > 0) return page;
    return this.sendsMarks ? { ...page, marks: this.events.slice(limit) } : { ...page, reactions: [this.totals()] };
  }

  async open(): Promise<this> {
    const state = { room: ROOM, head: this.events.length, ordinal: 1, at: 0, read_seq: 0, read_ordinal: 0 } as RoomState;
    this.rooms.greet({ user: ME, installation: 'first', now: 0, rooms: [state] } as Ready);
    await this.rooms.freshen(ROOM);
    return this;
  }

  hear(event: Event): void {
    this.rooms.hear({ event });
  }

  get marks(): Marks {
    return marksOf(this.rooms.all.get(ROOM)!.log, 1);
  }

  get shown(): Reaction[] {
    return standing(this.marks);
  }

  expectExact(): void {
    const shown = this.shown.map(({ emoji, count, users }) => [emoji, [count, users.includes(ME)]]);
    const actual = this.totals().totals.map(({ emoji, count, own }) => [emoji, [count, own]]);
    expect(Object.fromEntries(shown)).toEqual(Object.fromEntries(actual));
  }
}

test.each([false, true])('a popular message holds a bounded number of users (0.6.0 node: %s)', async (sendsMarks) => {
  const world = Object.assign(new World(), { sendsMarks }).crowd(3_000);
  world.react(0);
  await world.open();
  world.expectExact();
  for (let who = 3_001; who < 4_000; who++) {
    world.hear(world.react(who));
    expect(world.marks.reactions.get('👍')!.size).toBeLessThanOrEqual(REACTION_EVENTS_MAX);
  }
  world.expectExact();
  expect(world.shown[0]!.users.length).toBeLessThan(2 * REACTION_EVENTS_MAX);
});

test('counts are exact unless they are marked as an estimate, and then after a refresh', async () => {
  const step = fc.record({ who: fc.nat(7), emoji: fc.constantFrom('👍', '🎉'), on: fc.boolean(), action: fc.nat(9) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), fc.array(step, { maxLength: 40, size: 'max' }), async (before, live) => {
      const world = Object.assign(new World(), { usersMax: 3 });
      for (const { who, emoji, on } of before) world.react(who, emoji, on);
      (await world.open()).rooms.retain(ROOM);
      let delayed = world.totals();
      for (const { who, emoji, on, action } of live) {
        const event = world.react(who, emoji, on);
        if (action === 0) await world.open();
        if (action === 1) world.rooms.setReactions(ROOM, [world.totals()]);
        if (action === 2) delayed = world.totals();
        world.hear(event);
        if (action === 3) world.rooms.setReactions(ROOM, [delayed]);
        if (action === 4) world.hear(world.events[who % world.events.length]!);
        if (!world.marks.tally!.isEstimate) world.expectExact();
      }
      await vi.advanceTimersByTimeAsync(REFRESH_MS);
      world.expectExact();
      expect([world.marks.tally!.isEstimate, vi.getTimerCount()]).toEqual([false, 0]);
    }),
    { numRuns: 300 },
  );
});

test("the user's own reactions, and those on a short list, need no request", async () => {
  const world = await new World().crowd(100).crowd(3, '🎉').open();
  world.rooms.retain(ROOM);
  for (const on of [true, true, false, false, true]) {
    for (const event of [world.react(0, '👍', on), world.react(50, '🎉', on)]) world.hear(event);
    world.expectExact();
  }
  await vi.advanceTimersByTimeAsync(REFRESH_MS);
  expect(world.refreshes).not.toHaveBeenCalled();
});

test('a repeated reaction is corrected once the room is on the screen, also after a failed request', async () => {
  const world = await new World().crowd(100).open();
  world.hear(world.react(50));
  await vi.advanceTimersByTimeAsync(REFRESH_MS);
  expect([world.shown[0]!.count, world.refreshes.mock.calls.length]).toEqual([101, 0]);
  world.refreshes.mockRejectedValueOnce(new RequestError('unavailable', 'later'));
  world.rooms.retain(ROOM);
  await vi.advanceTimersByTimeAsync(3 * REFRESH_MS);
  expect([world.shown[0]!.count, world.refreshes.mock.calls.length]).toEqual([100, 2]);
});

test('a stopped client leaves no timer', async () => {
  const world = await new World().crowd(100).open();
  world.rooms.retain(ROOM);
  world.hear(world.react(101));
  world.rooms.pause();
  expect(vi.getTimerCount()).toBe(0);
});

test('counts are exact after a gap that is too long to fetch', async () => {
  const world = await new World().crowd(100).open();
  world.crowd(2_000).react(0);
  world.rooms.hear({ gap: { room: ROOM, from: 102, to: world.events.length } });
  await world.rooms.freshen(ROOM);
  world.expectExact();
});

test('an erased user leaves the totals, whether or not they are listed', async () => {
  const world = await new World().crowd(100, ':yes:').crowd(1, 'secret').crowd(100).open();
  world.rooms.retain(ROOM);
  for (const event of [world.react(1, '👍', false), world.erase(1, ':yes:'), world.erase(1, 'secret')]) world.hear(event);
  world.expectExact();
  expect(JSON.stringify(world.marks.tally)).not.toContain('secret');
  expect(world.shown.flatMap(({ users }) => users)).not.toContain('user 1');
  world.hear(world.erase(70, ':yes:'));
  await vi.advanceTimersByTimeAsync(REFRESH_MS);
  world.expectExact();
});

test('a log that an earlier release has cached opens, and shrinks with the next reaction', async () => {
  const world = new World().crowd(1_000);
  const reactions = new Map([['👍', new Map(world.events.slice(1).map(({ user, seq }) => [user, { seq, on: true }]))]]);
  const head = world.events.length;
  const marks = new Map([[1, { edits: [], deleted: null, pin: null, reactions }]]);
  const log = { head, ordinal: 1, spans: [{ from: 1, to: head, events: world.events.slice(0, 1) }], marks };
  world.rooms.restore('first', ME, [{ state: { room: ROOM, head, ordinal: 1 } as RoomState, log }]);
  world.expectExact();
  world.hear(world.react(1_001));
  world.expectExact();
  expect(world.marks.reactions.get('👍')!.size).toBeLessThan(REACTION_EVENTS_MAX);
});

test('a pending reaction counts once, also when the totals already have it', async () => {
  const world = await new World().crowd(100).open();
  const event = world.react(0);
  const pending = { ...event, seq: 2 ** 52 };
  expect(standing(mark(world.marks, pending))[0]!.count).toBe(101);
  world.rooms.setReactions(ROOM, [world.totals()]);
  expect(standing(mark(world.marks, pending))[0]!.count).toBe(101);
});

test('a page is requested again without `totals` if the node refuses them', async () => {
  const ask = vi.fn().mockRejectedValueOnce(new RequestError('bad_request', 'unknown field')).mockResolvedValue('page');
  expect(await askPage(ask as Ask, '/page', { limit: 1, totals: true })).toBe('page');
  expect(ask.mock.calls.map(([, asking]) => asking as unknown)).toEqual([{ query: { limit: 1, totals: true } }, { query: { limit: 1 } }]);
});
