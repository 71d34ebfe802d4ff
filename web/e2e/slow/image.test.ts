// Builds the Dockerfile with buildah and chats through the image. Needs root; tests/deploy/build-image.sh says what is substituted.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { freePort } from '../src/node';
import { program } from '../src/program';

const run = promisify(execFile);

test('the image serves a conversation as its unprivileged user', { timeout: 1_200_000 }, async () => {
  const work = mkdtempSync(join(tmpdir(), 'hubbub-image-'));
  onTestFinished(() => rmSync(work, { recursive: true, force: true }));
  await run(resolve(import.meta.dirname, '../../../tests/deploy/build-image.sh'), [work, program()]);
  const storage = ['--root', `${work}/storage`, '--runroot', `${work}/run`, '--storage-driver', 'vfs'];
  const buildah = async (...words: string[]) => (await run('buildah', [...storage, ...words])).stdout.trim();
  const container = await buildah('from', '--pull-never', 'hubbub');
  const { Entrypoint, Cmd, Healthcheck, User } = JSON.parse(await buildah('inspect', container)).Docker.config;
  expect(User).toBe('65532');

  const address = `127.0.0.1:${await freePort()}`;
  const env = [`HUBBUB_LISTEN_HTTP=${address}`, `HUBBUB_LISTEN_ADMIN=127.0.0.1:${await freePort()}`, 'HUBBUB_OUTBOUND_ALLOW_PUBLIC=false'];
  env.push('HUBBUB_AUTH_SIGNUP=open');
  const inside = ['run', '--isolation', 'chroot', ...env.flatMap((each) => ['--env', each]), container, '--'];
  const server = spawn('buildah', [...storage, ...inside, ...Entrypoint, ...Cmd], { stdio: ['ignore', 'ignore', 'inherit'] });
  onTestFinished(async () => {
    if (server.kill('SIGTERM')) await once(server, 'exit');
  });
  await expect.poll(async () => (await fetch(`http://${address}/openapi.json`)).ok, { timeout: 90_000, interval: 500 }).toBe(true);

  const api = new Api(`http://${address}`);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(ann, 'group', { name: 'contained' }, [ben]);
  await api.post(ann, room, 'hello');
  await api.post(ben, room, 'hello back');
  expect(await api.texts(ann, room)).toEqual(['hello', 'hello back']);
  await buildah(...inside, ...Healthcheck.Test.slice(1));
  expect(await buildah(...inside, 'hubbub-bench', '--version')).toMatch(/^hubbub-bench /);
});
