// Puts a room's events in order and drops repeats, whether they come live, from a resumed subscription or from history. Pure.

import type { Event } from '../types';

/** Beyond this, events are dropped and fetched from history later. */
const WAITING_MAX = 5_000;

export class Sequencer {
  /** The last seq that was released; undefined before the first subscription. */
  seq?: number;
  /** The highest seq that is known to exist. */
  private head = 0;
  private readonly waiting = new Map<number, Event>();

  get hasGap(): boolean {
    return this.seq !== undefined && this.seq < this.head;
  }

  /** Continues after `seq`, whatever came before. */
  restart(seq?: number): void {
    this.seq = seq;
    this.head = seq ?? 0;
    this.waiting.clear();
  }

  noteHead(head: number): void {
    this.head = Math.max(this.head, head);
  }

  /** Yields the events that are now in order. */
  *accept(events: readonly Event[]): Generator<Event> {
    for (const event of events) {
      if (this.seq === undefined || event.seq <= this.seq) continue;
      this.noteHead(event.seq);
      if (event.seq === this.seq + 1 || this.waiting.size < WAITING_MAX) this.waiting.set(event.seq, event);
      for (let next; (next = this.waiting.get(this.seq + 1));) {
        this.waiting.delete(next.seq);
        this.seq = next.seq;
        yield next;
      }
    }
  }
}
