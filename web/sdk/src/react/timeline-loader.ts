// Decides which part of a room's log a message list shows, and fetches what that part lacks.

import { RequestError } from '../codes';
import { isCustomOnly, messageOf } from '../events';
import { EMPTY_LOG, marksOf, type RoomLog } from '../log';
import { LOG_EVENTS_MAX, type Rooms } from '../rooms';
import { lastOf, type Span } from '../span';
import type { RoomId } from '../types';

/** After a longer gap the list restarts at the newest messages, and the rest is reached by paging. */
const CATCH_UP_EVENTS_MAX = 1_000;
const LARGE_PAGE = 200;
const FIRST_MESSAGES_MIN = 20;
/** Limits one search for messages in a long run of other events, such as an expired history. */
const PAGES_MAX = 10;

const unreadable = (): RequestError => new RequestError('unavailable', 'the messages are not readable yet');

export class TimelineLoader {
  private readonly rooms: Rooms;
  private readonly room: RoomId;
  /** A seq in the first span that is shown. It keeps the list in place when an event after a gap starts a new span. */
  private anchor = Infinity;

  constructor(rooms: Rooms, room: RoomId) {
    this.rooms = rooms;
    this.room = room;
  }

  get log(): RoomLog {
    return this.rooms.all.get(this.room)?.log ?? EMPTY_LOG;
  }

  /** More than one only while a gap is being fetched. */
  get spans(): readonly Span[] {
    return this.log.spans.filter((span, index, all) => lastOf(span) >= this.anchor || index === all.length - 1);
  }

  /** Whether the shown events reach the head without a gap. */
  get isComplete(): boolean {
    const [first] = this.spans;
    return first !== undefined && lastOf(first) >= this.log.head;
  }

  get hasOlder(): boolean {
    return canExtend(this.spans[0]);
  }

  /** Keeps the newest span in the list from now on. */
  holdPosition(): void {
    this.anchor = Math.min(this.anchor, this.newestSpan?.from ?? Infinity);
  }

  /** Fills gaps, refreshes messages that a gap may have changed, and loads a first page. */
  async catchUp(): Promise<void> {
    const filled = await this.fillGaps();
    await this.rooms.freshen(this.room);
    await this.extend(() => this.newestSpan, FIRST_MESSAGES_MIN);
    if (!filled) this.anchor = Infinity;
    this.holdPosition();
    if (!this.isComplete) throw unreadable();
  }

  /** Loads pages until the list has at least one more message. */
  async loadOlder(): Promise<void> {
    const [first] = this.spans;
    if (first) await this.extend(() => this.spans[0], this.countMessages(first) + 1);
  }

  private get newestSpan(): Span | undefined {
    const { spans } = this.log;
    return spans[spans.length - 1];
  }

  /** Returns false if the gap is too long to fetch. */
  private async fillGaps(): Promise<boolean> {
    for (let previous = 0; this.spans[0] && !this.isComplete;) {
      const after = lastOf(this.spans[0]);
      if (this.log.head - after > CATCH_UP_EVENTS_MAX) return false;
      if (after === previous) throw unreadable();
      await this.rooms.load(this.room, { after, limit: LARGE_PAGE }, this.log.head);
      previous = after;
    }
    return true;
  }

  /** A page can consist of reactions, joins, custom-only or deleted messages, so this may take several. */
  private async extend(current: () => Span | undefined, wanted: number): Promise<void> {
    for (let pages = 0, previous = 0; pages < PAGES_MAX; pages++) {
      const span = current();
      if (!span || !canExtend(span) || this.countMessages(span) >= wanted) return;
      if (span.from === previous) throw unreadable();
      // Passing the head makes a full log evict its oldest events, never the newest.
      await this.rooms.loadMessages(this.room, { before: span.from, ...(previous > 0 && { limit: LARGE_PAGE }) }, this.log.head);
      previous = span.from;
    }
  }

  private countMessages(span: Span): number {
    const { log } = this;
    return span.events.filter((event) => messageOf(event) && !isCustomOnly(messageOf(event)) && !marksOf(log, event.seq).deleted).length;
  }
}

/** Whether messages precede `span`, and the log has space for them. */
function canExtend(span: Span | undefined): boolean {
  if (!span || span.from <= 1 || span.events.length >= LOG_EVENTS_MAX) return false;
  const [first] = span.events;
  return !first || first.ordinal > (messageOf(first) ? 1 : 0);
}
