// The browser's tests: the real node (HUBBUB_BIN), the built client, Chromium. One file at a time by default, because service tests and benchmarks share resources.
import { defineConfig } from 'vitest/config';
import { deadlines } from '../deadlines.ts';
import { isPart, selectPart, TAGS } from './src/parts.ts';
import { skipReporter } from './src/skip-reporter.ts';

export default defineConfig(({ mode }) => ({
  test: {
    include: ['**/*.test.ts'], environment: 'node', env: { HUBBUB_OUTBOUND_ALLOW_PUBLIC: 'false' }, fileParallelism: false, retry: 0,
    reporters: ['default', skipReporter],
    tags: TAGS,
    ...deadlines,
    ...(isPart(mode) && selectPart(mode)),
  },
}));
