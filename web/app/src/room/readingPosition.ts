// Where the user stopped reading in each room. It survives visits to other pages and a reload, but not the tab.

import type { RoomState } from '@hubbub/sdk';
import type { VirtualItem } from '@tanstack/react-virtual';
import { useEffectEvent, useLayoutEffect } from 'react';
import type { Row } from '../model/rows';
import { getApp } from '../model/state';

interface Saved {
  /** The message at the bottom of the window. */
  seq: number;
  /** The read marker at the time. */
  readSeq: number;
}

const STORAGE_KEY = 'hubbub.positions';
/** Row padding and rounding. */
const SLACK_PX = 8;

const reloaded = (performance.getEntriesByType('navigation')[0] as PerformanceNavigationTiming | undefined)?.type === 'reload';
const positions = new Map<string, Saved>(JSON.parse((reloaded && sessionStorage.getItem(STORAGE_KEY)) || '[]') as [string, Saved][]);

const keyOf = (room: string): string => `${getApp().me} ${room}`;

/** Null if the room was left at its end, or has been read further since, for example on another device. */
export function savedPosition({ room, read_seq }: RoomState): { seq: number; align: 'end' } | null {
  const saved = positions.get(keyOf(room));
  return saved && read_seq <= saved.readSeq ? { seq: saved.seq, align: 'end' } : null;
}

/** The seq of the last message that ends above `bottom`, an offset in the list. */
export function lastSeqAbove(rows: readonly Row[], items: readonly VirtualItem[], bottom: number): number | null {
  const item = items.findLast(({ index, end }) => rows[index]?.kind === 'message' && end <= bottom + SLACK_PX);
  const row = item && rows[item.index];
  return row?.kind === 'message' ? row.event.seq : null;
}

/** `lastVisible` gives null at the end of the room. Until the list is `placed`, the earlier position stays. */
export function useSavedPosition(room: string, readSeq: () => number, placed: boolean, lastVisible: () => number | null): void {
  const current = useEffectEvent((): Saved | null => {
    const seq = lastVisible();
    return seq === null ? null : { seq, readSeq: readSeq() };
  });
  useLayoutEffect(() => {
    const key = keyOf(room);
    const save = (): void => {
      if (!placed) return;
      const position = current();
      if (position) positions.set(key, position);
      else positions.delete(key);
    };
    const persist = (): void => {
      save();
      sessionStorage.setItem(STORAGE_KEY, JSON.stringify([...positions]));
    };
    if (placed) positions.delete(key);
    addEventListener('pagehide', persist);
    return () => {
      removeEventListener('pagehide', persist);
      persist();
    };
  }, [room, placed]);
}
