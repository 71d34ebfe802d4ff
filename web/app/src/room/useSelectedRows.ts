// Keeps the rows of a text selection mounted while the virtual list scrolls, because the browser drops what leaves the page.

import { defaultRangeExtractor, type Range } from '@tanstack/react-virtual';
import { useEffect, useEffectEvent, useMemo, type RefObject } from 'react';
import { useDistinctState } from '../model/useDistinctState';
import type { Row } from '../model/rows';

/** The indexes of the window's rows and of every row between the selection's `ends`, in order. */
export function withSelection(range: Range, ends: readonly number[]): number[] {
  const indexes = new Set(defaultRangeExtractor(range));
  const last = Math.max(...ends);
  for (let index = Math.min(...ends); index <= last; index++) indexes.add(index);
  return [...indexes].sort((a, b) => a - b);
}

/** Returns the list's range extractor. A caret counts too: a click with Shift extends the selection from it. */
export function useSelectedRows(rows: readonly Row[], scroller: RefObject<HTMLElement | null>): (range: Range) => number[] {
  // Keys, because indexes shift when history loads.
  const [anchor, setAnchor] = useDistinctState<string | undefined>(undefined);
  const [focus, setFocus] = useDistinctState<string | undefined>(undefined);
  const keyAt = useEffectEvent((node: Node | null | undefined): string | undefined => {
    const element = node instanceof Element ? node : node?.parentElement;
    const row = element?.closest<HTMLElement>('[data-index]');
    return row && scroller.current?.contains(row) ? rows[Number(row.dataset.index)]?.key : undefined;
  });
  useEffect(() => {
    const update = (): void => {
      const selection = getSelection();
      const start = keyAt(selection?.anchorNode);
      const end = keyAt(selection?.focusNode);
      setAnchor(start);
      // A drag that leaves the list keeps the rows that it has passed.
      if (end !== undefined || start === undefined) setFocus(end);
    };
    document.addEventListener('selectionchange', update);
    return () => document.removeEventListener('selectionchange', update);
  }, [setAnchor, setFocus]);
  return useMemo(() => {
    if (anchor === undefined && focus === undefined) return defaultRangeExtractor;
    const ends = rows.flatMap(({ key }, index) => (key === anchor || key === focus ? index : []));
    return (range) => withSelection(range, ends);
  }, [rows, anchor, focus]);
}
