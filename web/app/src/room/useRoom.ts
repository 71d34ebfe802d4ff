// What the list shows of a room: which span, from where "New" stands, what is pending; and getting there.

import { eventAt, lastOf, liveSpan, messageOf, spanAt, type Event, type Room, type Span } from '@hubbub/sdk';
import { isPageSeen } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { withoutEarlierDeletions } from '../model/message';
import { pendingMarks, pendingPosts, type Pending } from '../model/overlay';
import { rowsOf, timeOf, type Row, type Rows } from '../model/rows';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { usePosition } from './usePosition';

export interface View {
  room: Room;
  rows: readonly Row[];
  pending: ReadonlyMap<string, Pending>;
  marks: ReadonlyMap<number, readonly Event[]>;
  span: Span | null;
  atHead: boolean;
  /** `span` was chosen by position, and is not replaced by a newer one. */
  anchored: boolean;
  newFrom: number | null;
  /** The list may be drawn: what it opens at is known. */
  opened: boolean;
  /** Another position is loading. */
  moving: boolean;
}

const RETRY_MS = 3_000;

export function useRoom(room: Room, asked: number | null) {
  const engine = useEngine();
  const { log, state: { room: id } } = room;
  const outbox = useApp((state) => state.outbox);
  const me = useApp((state) => state.me);
  const { place, anchor, line: firstNew, opened, moving, navigation } = usePosition(room, asked);
  const rowsBefore = useRef<Rows | undefined>(undefined);
  useCatchUp(room);
  useNewLine(id, navigation.setLine);

  const span = (anchor !== null ? spanAt(log, anchor) : null) ?? log.spans.at(-1) ?? null;
  const atHead = !span || anchor === null || lastOf(span) >= log.head;
  const line = span && firstNew !== null && firstNew >= span.from ? firstNew : null;
  const [openedAt] = useState(() => Math.max(log.head, room.state.head));
  const events = useMemo(() => withoutEarlierDeletions(span?.events ?? [], log.marks, openedAt, me), [span?.events, log.marks, openedAt, me]);
  const rows = useMemo(() => (rowsBefore.current = rowsOf(events, line, me, rowsBefore.current, log.marks)), [events, line, me, log.marks]);
  const pending = useMemo(() => {
    const posts = atHead ? pendingPosts(outbox, id, me, (seq) => eventAt(log, seq) !== null) : [];
    const known = new Set(rows.rows.slice(-60).map((row) => row.key));
    return new Map(posts.filter(({ event }) => !known.has(event.cmid)).map((each) => [each.event.cmid, each]));
  }, [outbox, id, me, atHead, log, rows]);
  const all = useMemo(() => (pending.size === 0 ? rows.rows : rowsOf([...rows.events, ...[...pending.values()].map(({ event }) => event)], line, me, rows, rows.marks).rows), [rows, pending, line, me]);
  const marks = useMemo(() => pendingMarks(outbox, id, me), [outbox, id, me]);

  const view: View = { room, rows: all, pending, marks, span, atHead, anchored: anchor !== null, newFrom: line, opened, moving };
  const toDate = useCallback(async (at: number) => navigation.jump(await findDate(engine, id, at)), [engine, id, navigation]);
  return { view, place, navigation, toDate };
}

/** Loads what was missed, after each connection and each gap. */
function useCatchUp({ state: { room: id }, log }: Room): void {
  const engine = useEngine();
  const online = useApp((state) => state.greeted && state.connection === 'open');
  const behind = !liveSpan(log);
  useEffect(() => {
    let active = online;
    const run = (): void => { if (active) engine.freshen(id).catch(() => setTimeout(run, RETRY_MS)); };
    run();
    return () => { active = false; };
  }, [engine, id, online, behind]);
}

/** Messages that come while nobody looks get a "New" line of their own. */
function useNewLine(id: string, setLine: (line: number | null) => void) {
  const engine = useEngine();
  useEffect(() => engine.client.rooms.on('live', (event) => {
    if (event.room !== id || !messageOf(event) || event.user === getApp().me || isPageSeen()) return;
    if (event.ordinal - 1 === engine.client.rooms.all.get(id)?.state.read_ordinal) setLine(event.seq);
  }), [engine, id, setLine]);
}

/** The first message sent at `at` or later, an imported one by its own time. The end of the room if there is none. */
async function findDate(engine: ReturnType<typeof useEngine>, room: string, at: number): Promise<number> {
  const page = await engine.client.connection.history({ room, at, limit: 30, totals: true });
  return page.events.find((event) => messageOf(event) && timeOf(event) >= at)?.seq ?? page.to;
}
