// Builds the npm packages `@hubbub/sdk` and `@hubbub/server`: `npm run pack -w sdk [-- DIRECTORY]`.
// Each is staged apart, because the workspace imports the sources.

import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const web = resolve(import.meta.dirname, '..');
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2] ?? '.');

/**
 * @param {string} directory The package's sources.
 * @param {string} dist
 */
function compile(directory, dist) {
  execFileSync(join(web, 'node_modules/.bin/tsc'), ['-p', join(directory, 'tsconfig.build.json'), '--outDir', dist], { stdio: 'inherit' });
  // Node and browsers need the file extensions that the sources omit.
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter((each) => /\.[jt]s$/.test(each))) {
    const source = readFileSync(join(dist, name), 'utf8');
    writeFileSync(join(dist, name), source.replace(/((?:from |import\()['"]\.{1,2}\/[\w./-]+)(['"])/g, '$1.js$2'));
  }
}

/**
 * @param {string} directory The package's sources.
 * @param {string} output Where the compiler puts the package's own `src`.
 */
function pack(directory, output) {
  const stage = mkdtempSync(join(tmpdir(), 'hubbub-sdk-'));
  try {
    compile(directory, join(stage, 'dist'));
    const {
      private: _private,
      scripts: _scripts,
      devDependencies: _dev,
      ...manifest
    } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    for (const [path, source] of Object.entries(manifest.exports)) {
      const file = source.replace(/^\.\/src\/(.*)\.ts$/, `${output}/$1`);
      const node = file.replace(/index$/, 'node.js');
      manifest.exports[path] = { types: `${file}.d.ts`, ...(existsSync(join(stage, node)) && { node }), default: `${file}.js` };
    }
    const entry = { main: `${output}/index.js`, types: `${output}/index.d.ts` };
    writeFileSync(join(stage, 'package.json'), JSON.stringify({ ...manifest, ...entry }, null, 2));
    copyFileSync(join(directory, 'README.md'), join(stage, 'README.md'));
    copyFileSync(join(web, '../LICENSE'), join(stage, 'LICENSE'));
    const name = execFileSync('npm', ['pack', '--silent', '--pack-destination', destination], { cwd: stage, encoding: 'utf8' });
    console.log(join(destination, name.trim()));
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

pack(join(web, 'sdk'), './dist');
pack(join(web, 'server'), './dist/server/src');
