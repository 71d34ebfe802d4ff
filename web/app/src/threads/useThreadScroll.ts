// Positions a thread at a linked or unread reply, follows its end, and marks it as read once the end is on screen.

import { ThreadsApi } from '@hubbub/sdk';
import { isSeen, watchSeen } from '@hubbub/sdk/browser';
import { useEffect, useLayoutEffect, useRef, type RefObject } from 'react';
import { useApi } from '../model/api';

const END_PX = 40;
const RETRY_MS = 5_000;

interface ThreadPosition {
  room: string;
  root: number;
  loaded: boolean;
  /** The seq to show first, instead of the end. */
  target: number | undefined;
  last: number | undefined;
  /** The cmid of the user's latest unsent reply. */
  sending: string | undefined;
}

const isAtEnd = (list: HTMLElement): boolean => list.scrollHeight - list.scrollTop - list.clientHeight < END_PX;

export function useThreadScroll({ room, root, loaded, target, last, sending }: ThreadPosition): {
  scroller: RefObject<HTMLDivElement | null>;
  onScroll: () => void;
} {
  const api = useApi(ThreadsApi);
  const scroller = useRef<HTMLDivElement>(null);
  const following = useRef(true);
  const top = useRef(0);
  const shown = useRef<number>(undefined);
  const marked = useRef<number>(undefined);

  const markRead = (): void => {
    if (!loaded || !last || last === marked.current || !following.current || !isSeen(scroller.current)) return;
    marked.current = last;
    api.markRead(room, root, last).catch(() => setTimeout(() => (marked.current = undefined), RETRY_MS));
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
