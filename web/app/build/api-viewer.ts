// Copies Swagger UI from its npm package into the build, where the server finds it for /docs.

import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Plugin } from 'vite';

const FILES = ['swagger-ui-bundle.js', 'swagger-ui-bundle.js.LICENSE.txt', 'swagger-ui.css', 'LICENSE', 'NOTICE'];

export function apiViewer(): Plugin {
  return {
    name: 'hubbub-api-viewer',
    // Outside the bundle, so that the service worker does not cache it.
    writeBundle({ dir }: { dir?: string | undefined }): void {
      const target = join(dir!, 'api-viewer');
      cpSync(new URL('./api-viewer', import.meta.url), target, { recursive: true });
      for (const file of FILES) cpSync(createRequire(import.meta.url).resolve(`swagger-ui-dist/${file}`), join(target, file));
    },
  };
}
