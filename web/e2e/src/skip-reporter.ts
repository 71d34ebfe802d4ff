// Prints why each test was skipped, which Vitest's default reporter omits. xtask/src/test/tally.rs reads these lines.

import type { Reporter } from 'vitest/node';
import { isPart, partOf } from './parts.ts';

export const skipReporter: Reporter = {
  onTestCaseResult(test) {
    const result = test.result();
    const { mode } = test.project.vite.config;
    if (result.state !== 'skipped') return;
    // Vitest also reports the tests of other parts as skipped.
    const note = result.note ?? (isPart(mode) && partOf(test.tags) === mode ? 'not run' : undefined);
    if (note) console.log(`SKIP (${note}) ${test.module.relativeModuleId}: ${test.fullName}`);
  },
};
