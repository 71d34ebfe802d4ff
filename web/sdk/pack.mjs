// Builds the npm package: `npm run pack -w sdk [-- DIRECTORY]`. It is staged apart, because the workspace imports the sources.

import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const sdk = import.meta.dirname;
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2] ?? '.');
const stage = mkdtempSync(join(tmpdir(), 'hubbub-sdk-'));
const dist = join(stage, 'dist');

try {
  execFileSync(join(sdk, '../node_modules/.bin/tsc'), ['-p', join(sdk, 'tsconfig.build.json'), '--outDir', dist], { stdio: 'inherit' });
  // Node and browsers need the file extensions that the sources omit.
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter((each) => /\.[jt]s$/.test(each))) {
    const source = readFileSync(join(dist, name), 'utf8');
    writeFileSync(join(dist, name), source.replace(/((?:from |import\()['"]\.{1,2}\/[\w/-]+)(['"])/g, '$1.js$2'));
  }
  const {
    private: _private,
    scripts: _scripts,
    devDependencies: _dev,
    ...manifest
  } = JSON.parse(readFileSync(join(sdk, 'package.json'), 'utf8'));
  for (const [path, source] of Object.entries(manifest.exports)) {
    const file = source.replace(/^\.\/src\/(.*)\.ts$/, './dist/$1');
    const node = file.replace(/index$/, 'node.js');
    manifest.exports[path] = { types: `${file}.d.ts`, ...(existsSync(join(stage, node)) && { node }), default: `${file}.js` };
  }
  writeFileSync(join(stage, 'package.json'), JSON.stringify({ ...manifest, main: './dist/index.js', types: './dist/index.d.ts' }, null, 2));
  copyFileSync(join(sdk, 'README.md'), join(stage, 'README.md'));
  copyFileSync(join(sdk, '../../LICENSE'), join(stage, 'LICENSE'));
  const name = execFileSync('npm', ['pack', '--silent', '--pack-destination', destination], { cwd: stage, encoding: 'utf8' });
  console.log(join(destination, name.trim()));
} finally {
  rmSync(stage, { recursive: true, force: true });
}
