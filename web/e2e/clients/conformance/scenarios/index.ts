// The scenarios that can run at the same time on one cluster, by name.

import type { Scenario } from '../scene';
import { basics } from './basics';
import { changes } from './changes';
import { customEvents } from './custom-events';
import { delivery } from './delivery';
import { heartbeats } from './heartbeats';
import { moves } from './moves';
import { recovery } from './recovery';
import { renewal } from './renewal';
import { rooms } from './rooms';
import { sends } from './sends';
import { resumeTokens, tokens } from './tokens';
import { viewers } from './viewers';

/** Those that mostly wait for a client's timers come first. */
export const SCENARIOS: Record<string, Scenario> = { ...tokens, ...delivery, ...sends, ...viewers, ...rooms, ...basics };

/** A driver from outside this repository may predate these, so it runs them only on request. */
export const OPTIONAL_SCENARIOS: Record<string, Scenario> = {
  ...recovery,
  ...renewal,
  ...resumeTokens,
  ...changes,
  ...customEvents,
  ...moves,
  ...heartbeats,
};
