// The server's names and measurements as text.

import { format, spoken } from '../words';
import { t } from '../words/features/cluster';
import type { Phrase } from '../words/phrase';

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

/** Translates a node state, or the name of a check, queue or feed. A name from a later release stays as it is. */
export function nameOf(group: 'state' | 'name', name: string): string {
  const phrases: Record<string, Phrase> = t.catalogues[spoken().language];
  const phrase = phrases[`${group}.${name}`];
  return phrase ? format(phrase, {}) : name;
}

export function formatDelay(ms: number): string {
  const [unit, size] = UNITS.find(([, length]) => ms >= length) ?? ['millisecond', 1];
  return (ms / size).toLocaleString(spoken().locale, { style: 'unit', unit, maximumSignificantDigits: 2 });
}
