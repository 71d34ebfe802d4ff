// Unit tests of the SDK and of the app's model: in plain Node, no browser and no network. The browser's tests are in e2e.
import { defineConfig } from 'vitest/config';
import { withoutCommonMark } from './app/build/markdown.ts';
import { deadlines } from './deadlines.ts';

export default defineConfig({
  plugins: [withoutCommonMark()],
  test: {
    ...deadlines,
    include: ['sdk/test/**/*.test.ts', 'app/test/**/*.test.ts', 'e2e/grafana/schema.test.ts'],
    environment: 'node',
    // The app's model reads `localStorage` on import, and Node's own prints a warning then.
    execArgv: ['--no-experimental-webstorage'],
    // Plugins apply only to inlined packages, and the Markdown tests must run the parser that is shipped.
    server: { deps: { inline: [/\/micromark\//] } },
  },
});
