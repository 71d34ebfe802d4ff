// Waits for a node's background work, before a test counts that work or checks that something did not happen.

import { vi } from 'vitest';
import type { HubbubNode } from './node';

const BUSY = /^hubbub_(feed_lag_seconds|feed_pending_scans|jobs_lag_seconds|actors_tail_bytes)\S* (?!0$).*/m;
const POLL_MS = 200;
/** The node updates these gauges once a second, so a single reading can predate the work. */
const IDLE_READINGS = 8;

/** Waits until the projector, every feed consumer and the jobs that are due have caught up. */
export async function settle(node: HubbubNode, idleReadings: number = IDLE_READINGS): Promise<void> {
  let idle = 0;
  const check = async (): Promise<void> => {
    const metrics = await (await fetch(`${node.admin}/metrics`)).text();
    const busy = BUSY.exec(metrics);
    idle = busy ? 0 : idle + 1;
    if (idle < idleReadings) throw new Error(`the node is still busy: ${busy?.[0] ?? 'it was idle only briefly'}`);
  };
  await vi.waitFor(check, { interval: POLL_MS });
}
