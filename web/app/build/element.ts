// Builds `hubbub-chat.js`, the custom element, under a stable name. Preact stands in for React, which alone exceeds its budget.

import { join } from 'node:path';
import { build, type Plugin } from 'vite';
import { withoutCommonMark } from './markdown.ts';

const PREACT = [
  { find: /^react$/, replacement: 'preact/compat' },
  { find: 'react/jsx-runtime', replacement: 'preact/compat/jsx-runtime' },
  { find: 'react-dom/client', replacement: 'preact/compat/client' },
];

export async function buildElement(outDir: string): Promise<void> {
  await build({
    configFile: false,
    root: join(import.meta.dirname, '..'),
    base: './',
    publicDir: false,
    logLevel: 'warn',
    plugins: [withoutCommonMark()],
    resolve: { alias: PREACT },
    // A test runner's NODE_ENV would select the development runtime.
    oxc: { jsx: { development: false } },
    build: {
      outDir,
      emptyOutDir: false,
      target: 'es2023',
      cssTarget: 'chrome120',
      modulePreload: false,
      reportCompressedSize: false,
      rolldownOptions: {
        input: join(import.meta.dirname, '../element/hubbub-chat.tsx'),
        output: { entryFileNames: 'hubbub-chat.js', chunkFileNames: 'assets/element-[name]-[hash].js' },
      },
    },
  });
}

/** The element is outside the client's bundle, so that the service worker does not cache it. */
export const element = (): Plugin => ({ name: 'hubbub-element', apply: 'build', writeBundle: ({ dir }) => buildElement(dir!) });
