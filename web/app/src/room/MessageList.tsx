// The messages, virtual: only what is near the window is in the page. It stays still when history comes above, follows the end when one is there.

import { lastOf, messageOf } from '@hubbub/sdk';
import { useVirtualizer } from '@tanstack/react-virtual';
import { useCallback, useEffect, useImperativeHandle, useLayoutEffect, useMemo, useRef, useState, type Ref } from 'react';
import { Icon } from '../components/Icon';
import { END_PX, isAtEnd } from '../model/follow';
import { marksWith } from '../model/overlay';
import type { Row } from '../model/rows';
import { useApp } from '../model/state';
import { timelineUnread } from '../model/threads';
import { useEngine } from '../model/use';
import { useDistinctState } from '../model/useDistinctState';
import { Boundary } from '../shell/Boundary';
import { preloadMenus } from '../shell/lazy';
import { FloatingDate } from './FloatingDate';
import { MessageRow } from './MessageRow';
import { DayLine, NewLine, StartOfRoom, SystemLine } from './lines';
import { openingRange } from './openingRange';
import { lastSeqAbove, useSavedPosition } from './readingPosition';
import { UnreadBar } from './UnreadBar';
import { spotOf, useFollow, useOwnScroll } from './useFollow';
import type { Navigation, Place } from './usePosition';
import { useReading } from './useReading';
import { useRoving } from './useRoving';
import { useSelectedRows } from './useSelectedRows';
import type { View } from './useRoom';
import { countOf, say } from '../words';
import './messages.css';

export interface ListHandle { toEnd(): void }

/** The next page is requested this many rows before the window reaches the end of what is loaded. */
const NEAR_ROWS = 24;
/** Rows are measured as they come; by then the list stands where it was put. */
const SETTLE_FRAMES = 5;
const GUESS: Record<Row['kind'], number> = { start: 150, day: 40, new: 28, system: 32, message: 58 };

export function MessageList({ ref, view, place, navigation }: { ref: Ref<ListHandle>; view: View; place: Place | null; navigation: Navigation }) {
  const engine = useEngine();
  const me = useApp((state) => state.me);
  const connected = useApp((state) => state.connection === 'open');
  const id = view.room.state.room;
  const { rows, span, atHead, opened } = view;
  const scroller = useRef<HTMLDivElement>(null);
  const flash = place?.align === 'center' ? place.seq : null;
  /** The list stands where it opens; from then on it may follow what comes. */
  const [settled, setSettled] = useState(false);
  const [loading, setLoading] = useState<'before' | 'after' | null>(null);

  const { follow, placing, scrollToFn } = useOwnScroll();
  const withSelection = useSelectedRows(rows, scroller);
  const virtualizer = useVirtualizer<HTMLDivElement, Element>({
    count: opened ? rows.length : 0,
    getScrollElement: () => scroller.current,
    estimateSize: (index) => guess(rows[index]),
    getItemKey: (index) => rows[index]?.key ?? index,
    anchorTo: 'end',
    scrollEndThreshold: END_PX,
    scrollToFn,
    overscan: 10,
    rangeExtractor: settled ? withSelection : (range) => openingRange(range, place ? rowOf(rows, place) : rows.length - 1, place?.align ?? 'end'),
    paddingStart: 12,
    paddingEnd: 4,
    useFlushSync: false,
  });

  const latest = useRef(rows);
  latest.current = rows;

  // The virtualizer pursues an index for some frames after a scroll. Once history is prepended, that index is another row.
  useLayoutEffect(() => { if (!follow.on) virtualizer.cancelScroll(); }, [virtualizer, follow, span?.from]);

  const placed = useRef<Place | null>(undefined);
  useLayoutEffect(() => {
    if (!opened || rows.length === 0 || placed.current === place) return;
    const first = placed.current === undefined;
    placed.current = place;
    if (place) follow.toPlace(); else follow.toEnd();
    // Sent on to the latest, maybe before it stood: following takes it there.
    if (!place && !first) { placing.current = false; return setSettled(true); }
    setSettled(false);
    placing.current = true;
    // Rows that are measured on the way, and news that come meanwhile, move the list: it is put there until it stands.
    const put = () => {
      if (placed.current !== place) return;
      // A page that was on its way may have come above it: where it stands is looked up each time.
      if (!place) return virtualizer.scrollToEnd();
      const index = rowOf(latest.current, place);
      const isTall = (virtualizer.measurementsCache[index]?.size ?? 0) > (scroller.current?.clientHeight ?? Infinity);
      virtualizer.scrollToIndex(index, { align: isTall && place.align === 'center' ? 'start' : place.align });
    };
    const settle = () => {
      if (placed.current !== place) return;
      placing.current = false;
      if (place && scroller.current) follow.rest(spotOf(scroller.current));
      setSettled(true);
    };
    put();
    forFrames(SETTLE_FRAMES, put, settle);
  }, [opened, rows.length, place, virtualizer, follow, placing]);

  const toEnd = useCallback(() => { follow.toEnd(); requestAnimationFrame(() => virtualizer.scrollToEnd()); }, [follow, virtualizer]);
  const { read, unreadElsewhere } = useReading(view, place, scroller, placing);
  useSavedPosition(id, () => engine.client.rooms.all.get(id)?.state.read_seq ?? 0, settled, () => (follow.on && atHead ? null : lastSeqAbove(rows, virtualizer.getVirtualItems(), (virtualizer.scrollOffset ?? 0) + (virtualizer.scrollRect?.height ?? 0))));
  useImperativeHandle(ref, () => ({ toEnd }), [toEnd]);

  const items = virtualizer.getVirtualItems();
  const [firstIndex, lastIndex] = [virtualizer.range?.startIndex ?? 0, virtualizer.range?.endIndex ?? 0];
  useEffect(() => {
    if (!opened || !connected || !span || loading || (rows.length > 0 && (!settled || placing.current || items.length === 0))) return;
    const from = span.from;
    const query = firstIndex < NEAR_ROWS && from > 1 ? ({ before: from } as const) : lastIndex > rows.length - NEAR_ROWS && lastOf(span) < view.room.log.head ? ({ after: lastOf(span) } as const) : null;
    if (!query) return;
    setLoading('before' in query ? 'before' : 'after');
    void engine.page(id, query, 'before' in query ? from : lastOf(span)).catch(() => new Promise((resolve) => setTimeout(resolve, 1_500))).finally(() => setLoading(null));
  }, [engine, id, opened, connected, placing, settled, span, loading, firstIndex, lastIndex, rows.length, items.length, view.room.log.head]);

  const [end, setEnd] = useDistinctState(true);
  const look = useFollow(follow, placing, virtualizer, scroller);
  const onScroll = useCallback(() => {
    look();
    if (scroller.current) setEnd(isAtEnd(spotOf(scroller.current)));
    read();
  }, [look, read, setEnd]);
  const size = virtualizer.getTotalSize();
  const anchoredInHistory = useRef(false);
  useLayoutEffect(() => {
    // The end of an older span is not the end of the room: the page that joins it to the newest must not be skipped.
    if (anchoredInHistory.current && view.anchored) follow.toPlace();
    anchoredInHistory.current = !atHead;
    if (follow.on && settled && atHead) virtualizer.scrollToEnd();
  }, [virtualizer, follow, settled, atHead, view.anchored, place, rows.length, size]);
  // A reader who has scrolled up stays in this span when a gap starts a newer one.
  useEffect(() => {
    if (!settled || placing.current || !span || !atHead) return;
    if (follow.on === view.anchored) navigation.setAnchor(follow.on ? null : lastOf(span));
  });
  useEffect(() => { onScroll(); }, [onScroll, rows.length, opened, settled, view.room.log.head]);

  const { active, tools, handlers } = useRoving(rows, virtualizer, scroller);
  const waiting = timelineUnread(view.room);
  const unreadBar = unreadElsewhere && waiting > 0;
  const style = useMemo(() => ({ height: size }), [size]);
  return (
    <div className="relative min-h-0 flex-1" onPointerOver={preloadMenus} onFocus={preloadMenus}>
      {loading === 'before' && <p role="status" className="pulse pointer-events-none absolute inset-x-0 top-2 z-10 text-center text-xs text-ink-3">{say('list.loading')}</p>}
      {unreadBar && <UnreadBar room={view.room} onJump={navigation.firstUnread} />}
      {opened && (!end || !atHead) && loading !== 'before' && <FloatingDate row={rows[firstIndex]} lowered={unreadBar} />}
      <div ref={scroller} role="log" aria-label={say('list.messages')} aria-live="off" tabIndex={items.some((item) => item.key === active) ? -1 : 0} onScroll={onScroll} onWheel={navigation.takeOver} onPointerDown={navigation.takeOver} onKeyUp={navigation.takeOver} {...handlers} className="flex h-full flex-col overflow-x-hidden overflow-y-auto [overflow-anchor:none]">
        {(!opened || rows.length === 0) && <ListSkeleton />}
        <div className="relative mt-auto w-full shrink-0" style={style}>
          {items.map((item) => {
            const row = rows[item.index];
            if (!row) return null;
            return (
              <div key={item.key} data-index={item.index} ref={virtualizer.measureElement} className="absolute inset-x-0 top-0" style={{ transform: `translateY(${item.start}px)` }}>
                <Boundary><One row={row} view={view} me={me} active={row.key === active} tools={row.key === tools} flash={row.kind === 'message' && row.event.seq === flash} /></Boundary>
              </div>
            );
          })}
        </div>
      </div>
      {opened && (!end || !atHead) && (
        <button type="button" onClick={() => { navigation.latest(); toEnd(); }} className="btn btn-quiet absolute end-5 bottom-3 z-10 rounded-full pe-3 shadow-float">
          <span className="sr-only">{waiting > 0 ? say('list.jumpNew', { count: waiting }) : say('list.jump')}</span>
          {waiting > 0 && <b aria-hidden="true" data-jump-count className="rounded-full bg-loud px-1.5 text-xs leading-5 text-loud-ink tabular-nums">{countOf(waiting, 999)}</b>}
          <span aria-hidden="true">{say('list.latest')}</span><Icon name="down" size={18} />
        </button>
      )}
    </div>
  );
}

function One({ row, view, me, active, tools, flash }: { row: Row; view: View; me: string; active: boolean; tools: boolean; flash: boolean }) {
  switch (row.kind) {
    case 'start': return <StartOfRoom view={view} />;
    case 'day': return <DayLine at={row.at} />;
    case 'new': return <NewLine />;
    case 'system': return <SystemLine event={row.event} change={row.change} more={row.more} me={me} />;
    case 'message': {
      const { event } = row;
      const pending = view.pending.get(row.key);
      return <MessageRow event={event} first={row.first} mine={event.user === me} me={me} pending={pending?.entry ?? null} marks={marksWith(view.room, view.marks, event.seq)} reply={messageOf(event)?.reply ?? null} active={active} tools={tools} flash={flash} room={view.room.state.room} kind={view.room.state.kind} />;
    }
  }
}

const forFrames = (frames: number, each: () => void, then: () => void): void => { if (frames <= 0) then(); else requestAnimationFrame(() => { each(); forFrames(frames - 1, each, then); }); };

/** The index of the row to scroll to: the "New" line for unread messages, else the first row at or after the seq, else the last. */
function rowOf(rows: readonly Row[], { seq, align }: Place): number {
  const line = align === 'start' ? rows.findIndex((row) => row.kind === 'new') : -1;
  const index = line >= 0 ? line : rows.findIndex((row) => 'event' in row && row.event.seq >= seq);
  if (index < 0) return rows.length - 1;
  return align === 'start' && rows[index - 1]?.kind === 'day' ? index - 1 : index;
}

function guess(row: Row | undefined): number {
  if (row?.kind !== 'message') return GUESS[row?.kind ?? 'message'];
  const text = messageOf(row.event)?.text ?? '';
  const lines = Math.max(1, text.split('\n').length, Math.ceil(text.length / 95));
  return lines * 23 + (row.first ? 34 : 6);
}

function ListSkeleton() {
  return (
    <div role="status" aria-label={say('loading')} className="mt-auto space-y-5 px-5 pb-6 md:px-7">
      {[60, 42, 75, 50, 66].map((width) => (
        <div key={width} className="pulse flex gap-3"><i className="size-9 rounded-lg bg-pressed" /><span className="flex-1 space-y-2 pt-1"><i className="block h-3 w-28 rounded bg-pressed" /><i className="block h-3 rounded bg-pressed" style={{ width: `${width}%` }} /></span></div>
      ))}
    </div>
  );
}
