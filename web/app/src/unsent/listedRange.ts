// Tells the notice, which is outside the room, which part of the room's log the list holds.

import { useLayoutEffect } from 'react';
import { create } from 'zustand';
import type { SlotProps } from '../room/extensions';
import type { ListedRange } from './messages';

export const useListedRange = create<{ range?: ListedRange }>(() => ({}));

export function ReportListedRange({ view: { span, atHead } }: SlotProps['aboveComposer']): null {
  const from = span?.from ?? 0;
  const to = atHead ? Infinity : (span?.events.at(-1)?.seq ?? 0);
  useLayoutEffect(() => {
    useListedRange.setState({ range: { from, to } });
    return () => useListedRange.setState({ range: undefined });
  }, [from, to]);
  return null;
}
