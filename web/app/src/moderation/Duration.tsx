// Lengths of time as text and as the options of a select.

import type { ReactNode } from 'react';
import { spoken } from '../words';

const UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

export const TIMEOUTS: readonly number[] = [60, 600, 3600, 86_400, 7 * 86_400, 28 * 86_400];

export function durationOf(seconds: number): string {
  const [unit, size] = UNITS.find(([, length]) => seconds % length === 0) ?? ['second', 1];
  return new Intl.NumberFormat(spoken().locale, { style: 'unit', unit, unitDisplay: 'long' }).format(seconds / size);
}

/** `current` keeps a value that was set through the API selectable. */
export function DurationOptions({ seconds, current }: { seconds: readonly number[]; current?: number }): ReactNode {
  return [...new Set(current ? [...seconds, current] : seconds)]
    .sort((a, b) => a - b)
    .map((value) => (
      <option key={value} value={value}>
        {durationOf(value)}
      </option>
    ));
}
