// How the client is built: plain files for the node to serve, nothing inline, nothing from elsewhere.

import tailwindcss from '@tailwindcss/vite';
import react from '@vitejs/plugin-react';
import { defineConfig } from 'vite';
import { apiViewer } from './build/api-viewer.ts';
import { element } from './build/element.ts';
import { emoji } from './build/emoji.ts';
import { hosting } from './build/hosting.ts';
import { withoutCommonMark } from './build/markdown.ts';
import { isSignedInModule } from './build/signed-in.ts';
import { serviceWorker } from './build/worker.ts';

const node = process.env.HUBBUB_NODE ?? 'http://127.0.0.1:8080';

export default defineConfig({
  base: './',
  plugins: [react(), tailwindcss(), emoji(), withoutCommonMark(), serviceWorker(), apiViewer(), hosting(), element()],
  // wouter imports a shim for React 17, which would only enlarge the first load.
  resolve: { alias: { 'use-sync-external-store/shim/index.js': 'react' } },
  build: {
    target: 'es2023', assetsInlineLimit: 0, sourcemap: false, reportCompressedSize: false,
    // The service worker caches the lazy chunks, so a table of their dependencies would only enlarge the first load.
    modulePreload: false,
    rolldownOptions: { optimization: { inlineConst: { mode: 'all', pass: 2 } }, output: {
      // One file compresses better than the small ones that lazy chunks would split off the first load.
      codeSplitting: { groups: [{ name: 'index', tags: ['$initial'], priority: 1 }, { name: 'signed-in', test: isSignedInModule }] },
      chunkFileNames: ({ facadeModuleId }) => `assets/${/\/src\/words\/\w+\.ts$/.test(facadeModuleId ?? '') ? 'words-' : ''}[name]-[hash].js`,
    } },
  },
  // Pre-bundling would move the library away from its WebAssembly file.
  optimizeDeps: { exclude: ['@matrix-org/matrix-sdk-crypto-wasm'] },
  worker: { format: 'es' },
  server: { proxy: { '/v1': { target: node, ws: true, changeOrigin: false } } },
});
