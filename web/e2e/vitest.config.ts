// The browser's tests: the real node (HUBBUB_BIN), the built client, Chromium. One file at a time by default, because service tests and benchmarks share resources.
// Node 20 has a WebSocket, behind a flag.
import { defineConfig } from 'vitest/config';
import { skipReporter } from './src/skip-reporter.ts';

export default defineConfig({
  test: { include: ['**/*.test.ts'], environment: 'node', env: { HUBBUB_OUTBOUND_ALLOW_PUBLIC: 'false' }, fileParallelism: false, execArgv: ['--experimental-websocket'], testTimeout: 150_000, hookTimeout: 150_000, retry: 0, reporters: ['default', skipReporter] },
});
