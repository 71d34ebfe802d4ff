// The scenarios that can run at the same time on one cluster, by name.

import type { Scenario } from '../scene';
import { basics } from './basics';
import { delivery } from './delivery';
import { rooms } from './rooms';
import { sends } from './sends';
import { tokens } from './tokens';
import { viewers } from './viewers';

/** Those that mostly wait for a client's timers come first. */
export const SCENARIOS: Record<string, Scenario> = { ...tokens, ...delivery, ...sends, ...viewers, ...rooms, ...basics };
