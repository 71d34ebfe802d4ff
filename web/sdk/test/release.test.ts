// Every released export still exists. `release/exports.ts` re-exports them: this test checks the values, and tsc checks the types.

import { expect, test } from 'vitest';
import * as released from './release/exports';

test('the SDK keeps every released export', () => {
  const exported: [string, unknown][] = Object.entries(released);
  expect(released).toHaveProperty('Client');
  expect(exported.filter(([, value]) => value === undefined)).toEqual([]);
});
