// Builds the custom element and the scripts of its views. Preact stands in for React, which alone exceeds the element's budget.

import { join } from 'node:path';
import { build, type Plugin } from 'vite';
import { withoutCommonMark } from './markdown.ts';

const PREACT = [
  { find: /^react$/, replacement: 'preact/compat' },
  { find: 'react/jsx-runtime', replacement: 'preact/compat/jsx-runtime' },
  { find: 'react-dom/client', replacement: 'preact/compat/client' },
];

/** The scripts have stable names and share no chunk, so a page may get each from another node while a cluster is upgraded. */
const SCRIPTS = { 'hubbub-chat.js': 'hubbub-chat.ts', 'hubbub-chat-live.js': 'live.tsx', 'hubbub-chat-member.js': 'member.tsx' };

export async function buildElement(outDir: string): Promise<void> {
  for (const [name, source] of Object.entries(SCRIPTS)) await buildScript(outDir, name, source);
}

async function buildScript(outDir: string, name: string, source: string): Promise<void> {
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
      // A library gets no preload helper, which the element does not use.
      lib: { entry: join(import.meta.dirname, '../element', source), formats: ['es'] },
      reportCompressedSize: false,
      rolldownOptions: {
        optimization: { inlineConst: { mode: 'all', pass: 2 } },
        preserveEntrySignatures: 'allow-extension',
        output: { minify: true, comments: false, entryFileNames: name, chunkFileNames: 'assets/element-[name]-[hash].js' },
      },
    },
  });
}

/** The element is outside the client's bundle, so that the service worker does not cache it. */
export const element = (): Plugin => ({ name: 'hubbub-element', apply: 'build', writeBundle: ({ dir }) => buildElement(dir!) });
