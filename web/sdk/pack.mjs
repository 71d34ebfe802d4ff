// Builds the npm packages `@hubbub/sdk`, `@hubbub/chat` and `@hubbub/server`: `npm run pack -w sdk [-- DIRECTORY]`.
// Each is staged apart, because the workspace imports the sources.

import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

/** @typedef {{ name: string, description: string, exports: Record<string, string | Record<string, string>>, dependencies: Record<string, string> }} Manifest */

const checkout = resolve(import.meta.dirname, '../..');
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2] ?? '.');

/** The entry points that `@hubbub/chat` lacks, each with the library that only it needs. */
const NOT_IN_CHAT = { './calls': 'livekit-client', './e2ee': '@matrix-org/matrix-sdk-crypto-wasm', './documents': 'yjs' };
const IMPORT = /((?:from |import\()['"])([@\w./-]+)(['"])/g;

/** @param {string} directory */
function filesIn(directory) {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
  return paths.filter((path) => statSync(path).isFile());
}

/**
 * Returns a workspace in which the packages compile. That is `web` if its dependencies are installed. Otherwise it is a copy in `scratch`,
 * with only the compiler and the SDK's dependencies, at the versions of the lock file.
 * @param {string} scratch
 * @returns {string}
 */
function prepareWorkspace(scratch) {
  const web = join(checkout, 'web');
  if (existsSync(join(web, 'node_modules/.bin/tsc'))) return web;
  for (const name of ['.npmrc', 'package-lock.json', 'tsconfig.base.json', 'sdk', 'server']) {
    cpSync(join(web, name), join(scratch, name), { recursive: true });
  }
  const manifest = JSON.parse(readFileSync(join(web, 'package.json'), 'utf8'));
  const devDependencies = Object.fromEntries(['typescript', '@types/node'].map((name) => [name, manifest.devDependencies[name]]));
  writeFileSync(join(scratch, 'package.json'), JSON.stringify({ ...manifest, workspaces: ['sdk'], devDependencies }));
  // Standard output lists only the packages. Without `--include`, NODE_ENV=production would omit the compiler.
  execFileSync('npm', ['ci', '--include=dev', '--prefer-offline'], { cwd: scratch, stdio: ['ignore', 'ignore', 'inherit'] });
  return scratch;
}

/**
 * @param {string} directory The package's sources.
 * @param {string} dist
 */
function compile(directory, dist) {
  const project = ['-p', join(directory, 'tsconfig.build.json'), '--outDir', dist];
  // Only the declarations keep their comments, which editors show. The second pass need not check the types again.
  for (const flags of [['--emitDeclarationOnly'], ['--removeComments', '--declaration', 'false', '--noCheck']]) {
    execFileSync(join(directory, '../node_modules/.bin/tsc'), [...project, ...flags], { stdio: 'inherit' });
  }
  // Node and browsers need the file extensions that the sources omit.
  for (const file of filesIn(dist)) {
    const source = readFileSync(file, 'utf8');
    const linked = source.replace(IMPORT, (all, before, path, after) => (path.startsWith('.') ? `${before}${path}.js${after}` : all));
    writeFileSync(file, file.endsWith('.js') ? halveIndentation(linked) : linked);
  }
}

/**
 * The compiler indents by four spaces; two make its output 7% smaller. A template literal that spans lines must keep its spaces.
 * @param {string} script
 */
function halveIndentation(script) {
  const hasOpenTemplate = script.split('\n').some((line) => line.split('`').length % 2 === 0);
  return hasOpenTemplate ? script : script.replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2));
}

/**
 * Compiles a package into `stage`, and returns its manifest.
 * @param {string} directory The package's sources.
 * @param {string} stage
 * @param {string} output Where the compiler puts the package's own `src`.
 * @returns {Manifest}
 */
function build(directory, stage, output) {
  compile(directory, join(stage, 'dist'));
  const {
    private: _private,
    scripts: _scripts,
    devDependencies: _dev,
    ...manifest
  } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  for (const [path, source] of Object.entries(manifest.exports)) {
    const file = source.replace(/^\.\/src/, output).replace(/\.tsx?$/, '');
    if (/\.tsx?$/.test(source)) {
      const node = file.replace(/index$/, 'node.js');
      manifest.exports[path] = { types: `${file}.d.ts`, ...(existsSync(join(stage, node)) && { node }), default: `${file}.js` };
    } else {
      cpSync(join(directory, source), join(stage, file));
      manifest.exports[path] = file;
    }
  }
  copyFileSync(join(directory, 'README.md'), join(stage, 'README.md'));
  copyFileSync(join(checkout, 'LICENSE'), join(stage, 'LICENSE'));
  return { ...manifest, main: `${output}/index.js`, types: `${output}/index.d.ts` };
}

/**
 * Turns the staged `@hubbub/sdk` into `@hubbub/chat`, by deleting every file that the remaining entry points do not import.
 * @param {Manifest} sdk
 * @param {string} stage
 * @returns {Manifest}
 */
function reduceToChat(sdk, stage) {
  const libraries = Object.values(NOT_IN_CHAT);
  const exports = Object.fromEntries(Object.entries(sdk.exports).filter(([path]) => !(path in NOT_IN_CHAT)));
  const dependencies = Object.fromEntries(Object.entries(sdk.dependencies).filter(([name]) => !libraries.includes(name)));
  const entries = Object.values(exports).flatMap((entry) => (typeof entry === 'string' ? entry : Object.values(entry)));
  const needed = new Set(entries.map((entry) => join(stage, entry)));
  for (const file of needed) {
    for (const [, , path = ''] of readFileSync(file, 'utf8').matchAll(IMPORT)) {
      if (libraries.includes(path)) throw new Error(`${file} imports ${path}, which @hubbub/chat must not need`);
      if (path.startsWith('.')) needed.add(join(dirname(file), file.endsWith('.d.ts') ? path.replace(/\.js$/, '.d.ts') : path));
    }
  }
  for (const file of filesIn(join(stage, 'dist'))) if (!needed.has(file)) rmSync(file);
  return { ...sdk, name: '@hubbub/chat', description: '@hubbub/sdk without calls, encryption and documents', exports, dependencies };
}

/**
 * @param {Manifest} manifest
 * @param {string} stage
 */
function pack(manifest, stage) {
  writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest, null, 2));
  const name = execFileSync('npm', ['pack', '--silent', '--pack-destination', destination], { cwd: stage, encoding: 'utf8' });
  console.log(join(destination, name.trim()));
}

const root = mkdtempSync(join(tmpdir(), 'hubbub-sdk-'));
try {
  mkdirSync(destination, { recursive: true });
  const web = prepareWorkspace(join(root, 'web'));
  const sdkStage = join(root, 'sdk');
  const serverStage = join(root, 'server');
  const sdk = build(join(web, 'sdk'), sdkStage, './dist');
  pack(sdk, sdkStage);
  pack(reduceToChat(sdk, sdkStage), sdkStage);
  pack(build(join(web, 'server'), serverStage, './dist/server/src'), serverStage);
} finally {
  rmSync(root, { recursive: true, force: true });
}
