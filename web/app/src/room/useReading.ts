// Records which messages were on screen while the window had focus, and moves the read marker over them.

import { eventAt, unreadOf } from '@hubbub/sdk';
import { isSeen, watchSeen } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useRef, useState, type RefObject } from 'react';
import { progressOf } from '../model/reading';
import { useEngine } from '../model/use';
import { useDistinctState } from '../model/useDistinctState';
import type { Place } from './usePosition';
import type { View } from './useRoom';

/** Row padding and rounding. */
const SLACK_PX = 8;

/** The messages in the window, from the top. `ended` is whether the last line is in it. */
function visibleIn(list: HTMLElement): { seq: number; ended: boolean }[] {
  const window = list.getBoundingClientRect();
  return [...list.querySelectorAll<HTMLElement>('article[data-seq]')].flatMap((row) => {
    const { top, bottom } = row.getBoundingClientRect();
    return bottom > window.top + SLACK_PX && top < window.bottom ? { seq: Number(row.dataset.seq), ended: bottom <= window.bottom + SLACK_PX } : [];
  });
}

/** `unreadElsewhere` is whether the first unread message is neither in the window nor the next one below it. */
export function useReading(view: View, place: Place | null, scroller: RefObject<HTMLDivElement | null>, placing: RefObject<boolean>): { read: () => void; unreadElsewhere: boolean } {
  const { client } = useEngine();
  const id = view.room.state.room;
  const now = useRef(view);
  now.current = view;
  const [seen] = useState(() => new Set<number>());
  const [unreadElsewhere, setUnreadElsewhere] = useDistinctState(false);

  // Marked as unread by hand, here or on another device: it stays so until the room is left or the user comes back to it.
  const markOf = useCallback(() => client.rooms.all.get(id)?.state.unread_from ?? null, [client, id]);
  const marked = useRef(markOf());
  const paused = useRef(false);

  const read = useCallback(() => {
    const { span, opened, moving } = now.current;
    const [room, list, mark] = [client.rooms.all.get(id), scroller.current, markOf()];
    if (mark !== marked.current) { paused.current = mark !== null; seen.clear(); }
    marked.current = mark;
    if (!room || !span || !list || !opened || moving || placing.current) return;
    if (unreadOf(room.state, room.log) === 0) { seen.clear(); return setUnreadElsewhere(false); }
    const visible = visibleIn(list);
    const reading = !paused.current && isSeen(list);
    if (reading) for (const { seq, ended } of visible) if (ended) seen.add(seq);
    const progress = progressOf(room, span, seen, client.rooms.me);
    if (reading && progress?.read) {
      const { seq, ordinal } = progress.read;
      // Below the marker, a `read` would clear the whole mark, with the messages that are still to come.
      if (mark !== null && ordinal < room.state.read_ordinal) client.moveUnread(id, progress.next?.seq ?? seq);
      else client.read(id, seq, ordinal);
      marked.current = markOf();
    }
    const [top, bottom] = [visible[0], eventAt(room.log, visible.at(-1)?.seq ?? 0)];
    if (top && bottom) setUnreadElsewhere(!progress || (progress.next !== null && (progress.next.seq < top.seq || progress.next.ordinal > bottom.ordinal + 1)));
  }, [client, id, scroller, placing, markOf, seen, setUnreadElsewhere]);

  useEffect(() => {
    const resume = () => { marked.current = markOf(); paused.current = false; read(); };
    if (place?.align === 'start') resume();
    addEventListener('focus', resume);
    document.addEventListener('visibilitychange', resume);
    return () => { removeEventListener('focus', resume); document.removeEventListener('visibilitychange', resume); };
  }, [read, markOf, place]);

  // Any render may bring other rows into the window.
  useEffect(read);
  useEffect(() => watchSeen(read), [read]);
  return { read, unreadElsewhere };
}
