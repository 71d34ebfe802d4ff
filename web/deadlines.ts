// Deadlines only end a test that hangs. They are long, because a test may get a small share of a core.

/** For one condition or command. */
export const WAIT_MS = 120_000;
/** Longer than a wait, whose error says more. */
const TEST_MS = 5 * WAIT_MS;

/** Vitest options. */
export const deadlines = {
  testTimeout: TEST_MS,
  hookTimeout: TEST_MS,
  expect: { poll: { timeout: WAIT_MS } },
  setupFiles: [`${import.meta.dirname}/vitest.setup.ts`],
};
