// The day of the topmost visible message, shown over the list while the user reads history.

import type { ReactNode } from 'react';
import { timeOf, type Row } from '../model/rows';
import { dayOf } from '../model/times';

/** `lowered` leaves room for the unread bar. */
export function FloatingDate({ row, lowered }: { row: Row | undefined; lowered: boolean }): ReactNode {
  if (!row || !('event' in row)) return null;
  return (
    <p
      aria-hidden="true"
      data-floating-date
      className={`pointer-events-none absolute ${lowered ? 'top-13 pointer-coarse:top-15' : 'top-2'} left-1/2 z-10 -translate-x-1/2 rounded-full border border-line bg-raised px-3 py-1 text-xs font-semibold whitespace-nowrap text-ink-2`}
    >
      {dayOf(timeOf(row.event))}
    </p>
  );
}
