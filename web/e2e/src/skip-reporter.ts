// Prints why each test was skipped, which Vitest's default reporter omits. xtask/src/test/tally.rs reads these lines.

import type { Reporter } from 'vitest/node';

export const skipReporter: Reporter = {
  onTestCaseResult(test) {
    const result = test.result();
    if (result.state === 'skipped' && result.note) console.log(`SKIP (${result.note}) ${test.module.relativeModuleId}: ${test.fullName}`);
  },
};
