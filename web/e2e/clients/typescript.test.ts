// The packed npm packages outside the checkout: the guide's programs, the smaller packages on their own, and the size of the browser core.

import { spawn } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { Client } from '@hubbub/sdk';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Backend } from '../src/backend';
import { eventually } from '../src/browser';
import { REPOSITORY, run } from './packages/cache';
import { installNpm, npmInstall } from './packages/npm';

const CORE_BYTES_MAX = 25_000;

let packages: string;
let backend: Backend;
beforeAll(async () => {
  [packages, backend] = await Promise.all([installNpm(), Backend.start()]);
}, 400_000);
afterAll(() => backend?.stop());

async function firstProgram(page: string): Promise<string> {
  const text = await readFile(join(REPOSITORY, page), 'utf8');
  return /```[jt]s\n(.*?)```/s.exec(text)![1]!.replace('http://127.0.0.1:8080', backend.node.url);
}

async function scratch(parent: string): Promise<string> {
  const directory = await mkdtemp(join(parent, 'hubbub-typescript-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

test("the guide's quick start runs in plain Node", async () => {
  const { admin } = backend;
  const program = (await firstProgram('docs/integrate/typescript.md')).replace(
    "'ann', 'a long password'",
    `'${admin.name}', '${admin.password}'`,
  );
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], { cwd: packages, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  await eventually(() => output, 60_000).toContain(`${admin.id} hello`);
  await eventually(() => output).toContain('stored as 2');
});

test('@hubbub/server installs nothing else, has types, and runs its README', async () => {
  const cwd = await scratch(tmpdir());
  await npmInstall(cwd, [join(packages, 'hubbub-server-0.7.0.tgz')]);
  expect((await readdir(join(cwd, 'node_modules'), { recursive: true })).filter((path) => path.endsWith('package.json'))).toEqual([
    '@hubbub/server/package.json',
  ]);
  const program = `${await firstProgram('web/server/README.md')}
    import { verifyWebhook, WebhookVerificationError } from '@hubbub/server';
    const refusal = await verifyWebhook('whsec_AAAA', '{}', {}).catch((error) => error);
    console.log(JSON.stringify([room.id, typeof access, refusal instanceof WebhookVerificationError]));`;
  const output = await run(process.execPath, ['--input-type=module', '-e', program], { cwd, env: { CHAT_API_KEY: backend.apiKey } });
  const [room, ...rest] = JSON.parse(output) as [string, ...unknown[]];
  expect([await backend.texts(room), ...rest]).toEqual([['From our old chat', 'Hello'], 'string', true]);

  const typed = `import { ServerClient, type ServerUser } from '@hubbub/server';
    const server = new ServerClient({ base: '', apiKey: '' });
    export const user: ServerUser = await server.upsertUser({ external_id: '' });
    // @ts-expect-error
    await server.upsertUser({});`;
  await writeFile(join(cwd, 'typed.ts'), typed);
  await run(join(REPOSITORY, 'web/node_modules/.bin/tsc'), ['--noEmit', '--strict', '--module', 'nodenext', 'typed.ts'], { cwd });
});

test('@hubbub/chat installs under 3.3 MB, has types, and sends a message', async () => {
  const cwd = await scratch(tmpdir());
  await npmInstall(cwd, [join(packages, 'hubbub-chat-0.7.0.tgz')]);
  const paths = await readdir(join(cwd, 'node_modules'), { recursive: true });
  const sizes = await Promise.all(paths.map(async (path) => (await stat(join(cwd, 'node_modules', path))).size));
  expect(paths.filter((path) => /livekit|matrix|yjs/.test(path))).toEqual([]);
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(3_300_000);

  const user = await backend.user();
  const room = await backend.room(user);
  const { access } = await backend.server.issueToken(user.id);
  const program = `import { Client } from '@hubbub/chat';
    import '@hubbub/chat/bots';
    import '@hubbub/chat/viewer';
    const client = new Client({ base: '${backend.node.url}', getToken: () => '${access}' });
    client.start();
    await client.stored(await client.post('${room}', 'Hello'));
    client.stop();`;
  await writeFile(join(cwd, 'program.ts'), program);
  await run(join(REPOSITORY, 'web/node_modules/.bin/tsc'), ['--strict', '--module', 'nodenext', 'program.ts'], { cwd });
  await run(process.execPath, ['program.js'], { cwd });
  expect(await backend.texts(room)).toEqual(['Hello']);
});

test('a client that the backend has disconnected starts again, and gets what it missed', async () => {
  const user = await backend.user();
  const room = await backend.room(user);
  const client = new Client({ base: backend.node.url, getToken: async () => (await backend.server.issueToken(user.id)).access });
  onTestFinished(() => client.stop());
  const texts: string[] = [];
  client.on('message', ({ text }) => texts.push(text));
  client.start();
  await eventually(() => client.rooms.all.has(room)).toBe(true);
  await backend.server.disconnect(user.id);
  await eventually(() => client.connection.state).toBe('stopped');
  await backend.server.post({ room, user: user.id, text: 'missed' });
  client.start();
  await eventually(() => texts).toEqual(['missed']);
});

test('a client whose access token has expired reconnects with its resume token', async () => {
  const user = await backend.user();
  const login = new Client({ base: backend.node.url });
  await login.auth.logIn(backend.admin.name, backend.admin.password);
  const getToken = vi.fn(() => login.auth.access());
  const sockets: WebSocket[] = [];
  const open = (url: string, protocol: string) => sockets[sockets.push(new WebSocket(url, protocol)) - 1]!;
  const client = new Client({ base: backend.node.url, getToken, open });
  onTestFinished(() => client.stop());
  const room = await backend.room(user, backend.admin);
  client.start();
  await eventually(() => client.connection.state).toBe('open');

  const renewed = new Promise((resolve) => client.on('said', (frame) => 'rpc' in frame && resolve(frame)));
  client.auth.expiresAt = Date.now() + 110_000;
  client.connection.probe();
  await renewed;
  client.auth.expiresAt = 0;
  sockets.at(-1)!.close();
  await eventually(() => sockets.length).toBeGreaterThan(1);
  await client.stored(await client.post(room, 'after the reconnect'));
  expect(getToken).toHaveBeenCalledOnce();
});

test('history and pins over REST include edits of custom data', async () => {
  const user = await backend.user();
  const room = await backend.room(user);
  const client = new Client({ base: backend.node.url, getToken: async () => (await backend.server.issueToken(user.id)).access });
  onTestFinished(() => client.stop());
  const { seq } = await backend.server.post({ room, user: user.id, text: 'Offer', custom: { price: 40 } });
  const custom = { price: 35 };
  await backend.server.editMessage(room, seq, { custom });
  expect((await client.history(room)).messages).toMatchObject([{ custom }]);
  client.start();
  await client.stored(await client.pin(room, seq, true));
  expect((await client.rest.pins(room)).marks.map(({ body }) => body)).toContainEqual({ edit_custom: { target: seq, custom } });
});

test('the browser core is under 25 KB, minified and compressed', async () => {
  const input = join(await scratch(packages), 'core.js');
  await writeFile(input, "export { Client } from '@hubbub/sdk';");
  const { output } = await build({ input, platform: 'browser', write: false, output: { minify: true } });
  const loaded = [output[0].fileName, ...output[0].imports];
  const chunks = output.flatMap((chunk) => (chunk.type === 'chunk' && loaded.includes(chunk.fileName) ? gzipSync(chunk.code).length : []));
  const bytes = chunks.reduce((sum, size) => sum + size);
  console.log(`browser core: ${bytes} bytes`);
  expect([chunks.length, output[0].exports]).toEqual([loaded.length, ['Client']]);
  expect(bytes).toBeLessThan(CORE_BYTES_MAX);
});
