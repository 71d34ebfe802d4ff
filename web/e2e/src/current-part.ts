// Lets a fixture refuse an API test that is in the wrong part of the suite.

import { TestRunner } from 'vitest';
import { API_DIRECTORY, isPart, partOf, type Part } from './parts';

/** Undefined in other suites, and in a `beforeAll` hook unless a part was selected. */
export function currentPart(): Part | undefined {
  const mode = process.env.MODE ?? '';
  if (isPart(mode)) return mode;
  const test = TestRunner.getCurrentTest();
  return test && !test.concurrent && test.file.filepath.startsWith(API_DIRECTORY) ? partOf(test.tags) : undefined;
}
