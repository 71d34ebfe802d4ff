// Positions a thread at a linked or unread reply, follows its end, and reports how far it has been on screen.

import { isSeen, watchSeen } from '@hubbub/sdk/browser';
import { useEffect, useLayoutEffect, useRef, type RefObject } from 'react';

const END_PX = 40;

interface ThreadPosition {
  loaded: boolean;
  /** The seq to show first, instead of the end. */
  target: number | undefined;
  firstNew: number | undefined;
  last: number | undefined;
  /** The cmid of the user's latest unsent reply. */
  sending: string | undefined;
  onSeen: (seq: number) => void;
}

const isAtEnd = (list: HTMLElement): boolean => list.scrollHeight - list.scrollTop - list.clientHeight < END_PX;

/** The seqs of the messages whose last line is in the window, from the top. */
function visibleIn(list: HTMLElement): number[] {
  const { top, bottom } = list.getBoundingClientRect();
  return [...list.querySelectorAll<HTMLElement>('article[data-seq]')].flatMap((row) => {
    const end = row.getBoundingClientRect().bottom;
    return end > top && end <= bottom ? Number(row.dataset.seq) : [];
  });
}

export function useThreadScroll({ loaded, target, firstNew, last, sending, onSeen }: ThreadPosition): {
  scroller: RefObject<HTMLDivElement | null>;
  onScroll: () => void;
} {
  const scroller = useRef<HTMLDivElement>(null);
  const following = useRef(true);
  const top = useRef(0);
  const shown = useRef<number>(undefined);
  const hasSeenFirstNew = useRef(false);

  const markRead = (): void => {
    if (!loaded || !last || !isSeen(scroller.current)) return;
    if (following.current) return onSeen(last);
    if (firstNew === undefined) return;
    // The marker covers everything before it, so a link to a later reply must not move it.
    const visible = visibleIn(scroller.current!).filter((seq) => seq >= firstNew && seq <= last);
    hasSeenFirstNew.current ||= visible[0] === firstNew;
    if (hasSeenFirstNew.current && visible.length > 0) onSeen(visible.at(-1)!);
  };
  useLayoutEffect(() => {
    const row = loaded && target !== shown.current && scroller.current?.querySelector(`[data-seq="${target}"]`);
    if (!row) return;
    shown.current = target;
    row.scrollIntoView({ block: row.clientHeight > scroller.current!.clientHeight ? 'start' : 'center' });
    following.current = isAtEnd(scroller.current!);
  });
  useLayoutEffect(() => {
    if (sending) following.current = true;
  }, [sending]);
  useLayoutEffect(() => {
    const list = scroller.current!;
    const observer = new ResizeObserver(() => following.current && list.scrollTo(0, list.scrollHeight));
    for (const element of [list, ...list.children]) observer.observe(element);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    markRead();
    return watchSeen(markRead);
  });

  const onScroll = (): void => {
    const list = scroller.current!;
    // Content can grow before the event of our own scroll arrives, so only scrolling up stops following.
    following.current = isAtEnd(list) || (following.current && list.scrollTop >= top.current);
    top.current = list.scrollTop;
    markRead();
  };
  return { scroller, onScroll };
}
