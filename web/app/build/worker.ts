// Writes `sw.js` beside the built files: the shell is kept, so that the app opens without a network. Answers of the node are never kept.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';

export function serviceWorker(): Plugin {
  return {
    name: 'hubbub-service-worker',
    apply: 'build',
    generateBundle(_, bundle) {
      const lazy = /DocumentPage|emoji|shortcodes|highlight|livekit|fold|cyrillic|greek|vietnamese|latin-ext/;
      // Only users with an encrypted room download the encryption library.
      const encryption = Object.values(bundle).filter((file) => ('moduleIds' in file ? file.moduleIds : [file.fileName]).some((id) => id.includes('matrix_sdk_crypto')));
      const files = Object.keys(bundle).filter((name) => !lazy.test(name) && !encryption.includes(bundle[name]!) && !name.endsWith('.map') && name !== 'index.html').map((name) => `/${name}`);
      const shell = ['/', ...files, '/icon.svg', '/manifest.webmanifest'].sort();
      const source = ['./sw.js', './sw-push.js'].map((file) => readFileSync(new URL(file, import.meta.url), 'utf8')).join('\n');
      const version = createHash('sha256').update(shell.join()).update(source).update(`${process.env.HUBBUB_WEB_SERVER_URL}`).digest('hex').slice(0, 12);
      this.emitFile({
        type: 'asset',
        fileName: 'sw.js',
        source: source.replace('__VERSION__', version).replace("'__SHELL__'", JSON.stringify(shell)),
      });
    },
  };
}
