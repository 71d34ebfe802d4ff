// Call durations, as in `1:02:03`.

import { numberOf } from '../words';

export function durationOf(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60].slice(seconds < 3600 ? 1 : 0);
  return parts.map((part, index) => numberOf(part).padStart(index ? 2 : 1, numberOf(0))).join(':');
}
