// Turns load samples into the lines of a chart.

import type { LoadSample } from '@hubbub/sdk';

export const STEP_MS = 30_000;

export interface Point {
  at: number;
  value: number;
}

/** Returns `undefined` if the sample has no measurement. */
export type Measure = (sample: LoadSample) => number | undefined;

export const MEASURES = {
  connections: (sample) => sample.connections,
  messages: (sample) => (sample.messages * 60_000) / STEP_MS,
  latency: (sample) => (sample.deliveries > 0 ? sample.delivery_us / sample.deliveries / 1000 : undefined),
  cpu: (sample) => sample.cpu_ms / STEP_MS,
  memory: (sample) => sample.memory_bytes,
} satisfies Record<string, Measure>;

/** Starts a new line after each gap, so that a chart shows no values that were not measured. */
export function linesOf(samples: LoadSample[], measure: Measure): Point[][] {
  const lines: Point[][] = [];
  for (const sample of samples) {
    const [{ at }, value, line] = [sample, measure(sample), lines.at(-1)];
    if (value === undefined) continue;
    if (line && at - line.at(-1)!.at < 1.5 * STEP_MS) line.push({ at, value });
    else lines.push([{ at, value }]);
  }
  return lines;
}
