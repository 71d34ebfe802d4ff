// The packed SDK as React Native runs it: bundled whole, lowered by React Native's Babel preset, and given only React Native's globals.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { build } from 'rolldown';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import type { runScenario } from './hermes/scenario';
import { cached, run } from './packages/cache';
import { installNpm, npmInstall } from './packages/npm';

const TOOLS = [
  'hermes-engine-cli@0.12.0',
  '@babel/core@7.29.21',
  '@react-native/babel-preset@0.89.1',
  'abort-controller@3.0.0',
  'whatwg-fetch@3.6.20',
];
/** The package has no other builds that run here. */
const HERMES_BUILDS: Record<string, string> = { 'linux x64': 'linux64-bin', 'darwin x64': 'osx-bin', 'darwin arm64': 'osx-bin' };
const HERMES_DIRECTORY = HERMES_BUILDS[`${process.platform} ${process.arch}`];

const TEXTS = ['first 👋', ...range(0, 599).map((n) => `missed ${n}`), 'last é'];
const EXPECTED = { member: TEXTS, viewed: TEXTS, history: TEXTS.slice(-2), shown: TEXTS.slice(-2) };

let packages: string;
let tools: string;
beforeAll(async () => {
  const installTools = cached('hermes', ['web/e2e/clients/hermes.test.ts'], (directory) => npmInstall(directory, TOOLS));
  [packages, tools] = await Promise.all([installNpm(), installTools]);
}, 400_000);

/** Resolves as Metro does, and like Metro removes no unused code. */
async function bundle(entry: string): Promise<string> {
  const { output } = await build({
    input: join(import.meta.dirname, 'hermes', entry),
    platform: 'neutral',
    resolve: {
      conditionNames: ['react-native', 'import', 'require'],
      mainFields: ['react-native', 'browser', 'main'],
      modules: [packages, tools].map((directory) => join(directory, 'node_modules')),
    },
    treeshake: false,
    write: false,
    output: { format: 'iife', codeSplitting: false },
  });
  expect(output[0].moduleIds.filter((id) => id.endsWith('/dist/client.js'))).toEqual([
    join(packages, 'node_modules/@hubbub/sdk/dist/client.js'),
  ]);
  expect(output[0].moduleIds.filter((id) => /node_modules\/(ws|yjs|livekit-client|@matrix-org)\//.test(id))).toEqual([]);
  return output[0].code;
}

function lower(code: string): string {
  const babel = createRequire(join(tools, 'package.json'))('@babel/core') as {
    transformSync(code: string, options: object): { code: string };
  };
  // The preset otherwise keeps class syntax for Hermes V1, and `hermes-engine-cli` is the earlier engine.
  const options = { unstable_transformProfile: 'default', enableBabelRuntime: false, disableImportExportTransform: true, dev: false };
  const preset = ['module:@react-native/babel-preset', options];
  return babel.transformSync(code, { cwd: tools, filename: 'bundle.js', presets: [preset], babelrc: false, configFile: false }).code;
}

test.skipIf(!HERMES_DIRECTORY)('in Hermes, a client and a viewer sign in, post, reconnect and fill a gap', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-hermes-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const parts = [{ typ: 'at+jwt' }, { aud: 'hubbub', sub: 'me', login: 'login', device: 'device', iat: 0, exp: 600 }, {}];
  const token = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  await writeFile(join(directory, 'app.js'), `globalThis.ACCESS_TOKEN = '${token}';\n${lower(await bundle('scripted.mjs'))}`);
  const output = await run(join(tools, 'node_modules/hermes-engine-cli', HERMES_DIRECTORY!, 'hermes'), ['-w', join(directory, 'app.js')]);
  expect(output).toMatch(/^\{/);
  expect(JSON.parse(output)).toEqual(EXPECTED);
});

test("with only React Native's globals, they do the same against a real node", async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const { admin, node, server } = backend;
  const room = await backend.room(admin);
  await server.setAccess(room, { viewers: 'anyone', post: true });

  const sockets: WebSocket[] = [];
  let isReachable = true;
  const context = createContext({
    setTimeout,
    clearTimeout,
    setInterval,
    clearInterval,
    queueMicrotask,
    WebSocket: function (url: string, protocol: string) {
      if (!isReachable) throw new Error('no network');
      return sockets[sockets.push(new WebSocket(url, protocol)) - 1];
    },
    hostRequest: async (url: string, init: RequestInit) => {
      const response = await fetch(url, init);
      return { status: response.status, type: response.headers.get('content-type'), text: await response.text() };
    },
  }) as { runScenario: typeof runScenario };
  runInContext(await bundle('connected.mjs'), context);
  expect(runInContext('[typeof crypto, typeof AbortSignal.timeout, typeof URL, typeof TextEncoder].join()', context)).toMatch(
    /^(undefined,?)+$/,
  );

  const interrupt = async (count: number): Promise<void> => {
    isReachable = false;
    for (const socket of sockets.splice(0)) socket.close();
    const { failed } = await server.postBatch(range(0, count - 1).map((n) => ({ room, user: admin.id, text: `missed ${n}` })));
    expect(failed).toBe(0);
    isReachable = true;
  };
  const result = await context.runScenario({ base: node.url, room, name: admin.name, password: admin.password, interrupt });
  expect(JSON.parse(result)).toEqual(EXPECTED);
});
