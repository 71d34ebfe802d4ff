// Ordered delivery under seeded random sequences of traffic, membership changes and faults.

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { Client, Positions } from '../src';
import { advance, newClient, range } from './fake-client';
import { FakeServer } from './fake-server';

const ROOMS = ['old', 'busy', 'foreign', 'later'];
const TRAFFIC = ['post', 'post', 'burst', 'skip', 'repeat', 'batch', 'behind', 'disconnect', 'stop', 'fail', 'wait', 'add'] as const;
type Action = (typeof TRAFFIC)[number] | 'promote' | 'remove' | 'restart';

interface Step {
  action: Action;
  room: string;
  size: number;
}

class Run {
  readonly server = new FakeServer();
  readonly delivered = new Map(ROOMS.map((room) => [room, [] as number[]]));
  /** The first seq that each membership entitles the listener to. */
  readonly starts = new Map(ROOMS.map((room) => [room, [] as number[]]));
  client!: Client;
  private failures = 0;

  async begin(pageSize: number): Promise<void> {
    const { server } = this;
    server.pageSize = pageSize;
    server.refuse = (name) => (name === 'history' && this.failures-- > 0 ? 'unavailable' : undefined);
    for (const room of ROOMS) {
      const isMember = room === 'old' || room === 'busy';
      server.create(room, isMember ? 'member' : null);
      server.post(room, 30);
      if (isMember) this.starts.get(room)!.push(32);
    }
    this.connect();
    await advance(1_000);
  }

  async apply({ action, room, size }: Step): Promise<void> {
    const { server } = this;
    const isMember = server.rooms.get(room)!.role !== null;
    const store = (count: number) => range(1, count).map(() => server.append(room, { message: { text: 'hello' } }));
    if (action === 'post') server.post(room);
    else if (action === 'burst') server.post(room, size);
    else if (action === 'skip') server.broadcast(room, { event: store(size + 1).at(-1) });
    else if (action === 'batch') server.broadcast(room, { events: { room, events: store(size) } });
    else if (action === 'repeat') server.broadcast(room, { event: server.eventsOf(room).at(-size) ?? server.eventsOf(room)[0] });
    else if (action === 'behind') server.fallBehind(room);
    else if (action === 'disconnect') server.disconnect();
    else if (action === 'stop') this.client.stop();
    else if (action === 'fail') this.failures = size % 7;
    else if (action === 'promote' && isMember) server.setRole(room, 'owner');
    else if (action === 'remove' && isMember) server.setRole(room, null);
    else if (action === 'add' && !isMember) this.add(room, size);
    else if (action === 'restart') this.connect(JSON.parse(JSON.stringify(this.client.positions)) as Positions);
    else if (action === 'wait') {
      this.client.start();
      await advance(size ** 3);
    }
    await advance(size % 12);
  }

  /** Events overtake the `room` frame, whose head may be past the first messages. */
  private add(room: string, size: number): void {
    this.server.setRole(room, 'member');
    this.starts.get(room)!.push(this.server.eventsOf(room).length);
    this.server.post(room, size % 3);
    this.server.announce(room);
  }

  private connect(positions?: Positions): void {
    this.client?.stop();
    this.client = newClient(this.server, { positions });
    this.client.rooms.on('event', ({ room, seq }) => this.delivered.get(room)!.push(seq));
    this.client.start();
  }
}

/** Calls `check` for each room after every run has settled. */
async function forAll(extra: Action[], check: (seqs: number[], starts: number[], head: number, isMember: boolean) => void): Promise<void> {
  const step = fc.record({
    action: fc.constantFrom<Action>(...TRAFFIC, ...extra, ...extra),
    room: fc.constantFrom(...ROOMS),
    size: fc.integer({ min: 1, max: 50 }),
  });
  const jitter = fc.double({ min: 0, max: 0.99, noNaN: true });
  const runs = fc.property(
    fc.array(step, { maxLength: 40, size: 'max' }),
    fc.constantFrom(7, 200),
    jitter,
    async (steps, pageSize, random) => {
      vi.spyOn(Math, 'random').mockReturnValue(random);
      const run = new Run();
      await run.begin(pageSize);
      for (const each of steps) await run.apply(each);
      run.client.start();
      await advance(120_000);
      run.client.stop();
      for (const [room, { events, role }] of run.server.rooms)
        check(run.delivered.get(room)!, run.starts.get(room)!, events.length, role !== null);
    },
  );
  await fc.assert(runs, { seed: 54, numRuns: 100 });
}

const exactly = (seqs: number[], [start]: number[], head: number): void => expect(seqs).toEqual(start ? range(start, head) : []);

test('every event after the start or the join arrives once and in order', () => forAll(['promote'], exactly));

test('a new client continues from saved positions', () => forAll(['restart'], exactly));

test('with removals, nothing repeats or predates the first join, and the current membership is complete', () =>
  forAll(['remove', 'add', 'promote'], (seqs, starts, head, isMember) => {
    expect(seqs).toEqual([...new Set(seqs)].filter((seq) => seq >= starts[0]!).sort((a, b) => a - b));
    expect(seqs.filter((seq) => isMember && seq >= starts.at(-1)!)).toEqual(isMember ? range(starts.at(-1)!, head) : []);
  }));
