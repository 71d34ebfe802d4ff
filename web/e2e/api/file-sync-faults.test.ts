// `hubbub files sync` when something happens in the middle of a transfer. A proxy provides the exact moments.

import { once } from 'node:events';
import { readdirSync, truncateSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { FolderClient, SyncedDirectory } from '../src/folder';
import { HubbubNode } from '../src/node';

const large = (letter: string) => letter.repeat(4_300_000);
let node: HubbubNode, ann: Person, remote: FolderClient, local: SyncedDirectory, requests: string[];
/** Runs once, after the server has handled a matching request. Returning `lose` drops the response. */
let fault: { on: RegExp; run: () => unknown } | undefined;

const proxy = createServer((incoming, outgoing) => {
  const { method, url, headers } = incoming;
  const line = `${method} ${url}`;
  requests.push(line);
  const upstream = request(`${node.url}${url}`, { method, headers, agent: false }, (response) => {
    const due = fault?.on.test(line) ? fault : undefined;
    if (due) fault = undefined;
    void Promise.resolve(due?.run()).then((outcome) =>
      outcome === 'lose' ? outgoing.destroy() : response.pipe(outgoing.writeHead(response.statusCode!, response.headers)),
    );
  });
  incoming.pipe(upstream.on('error', () => outgoing.destroy()));
});

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_FILES_FILE_BYTES_MAX: '5000000' });
  ann = await new Api(node.url).person('Ann');
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
});
beforeEach(async () => {
  const room = await new Api(node.url).room(ann, 'group', {}, []);
  [remote, requests] = [new FolderClient(node.url, ann, room), []];
  local = new SyncedDirectory(node.directory, new FolderClient(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, ann, room));
});
afterAll(async () => {
  proxy.close().closeAllConnections();
  await node?.stop();
});

async function expectOnlyVersion(path: string, content: string) {
  const versions = await remote.versions(path);
  expect([fault, versions.length, Object.keys(local.contents())]).toEqual([undefined, 1, [path]]);
  expect([String(await remote.read(versions[0]!)), local.contents()[path]].every((text) => text === content)).toBe(true);
}

async function killAfter(on: RegExp) {
  const run = local.start();
  fault = { on, run: () => run.child.kill('SIGKILL') && 'lose' };
  await expect(run.done()).rejects.toThrow('exit null');
}

test('a file that changes during its upload never becomes a mixed version', async () => {
  const used = await remote.usedBytes();
  fault = { on: /^PATCH/, run: () => local.write({ big: large('b') }) };
  await local.write({ big: large('a') }).sync();
  await expectOnlyVersion('big', large('b'));
  expect(await remote.usedBytes()).toBe(used + large('b').length);
});

test('a killed run resumes its upload, and repeats no version', async () => {
  local.write({ big: large('a') });
  await killAfter(/^PATCH/);
  await killAfter(/^POST .*versions/);
  await killAfter(/original/);
  await local.sync();
  await expectOnlyVersion('big', large('a'));
  expect(requests.filter((line) => line.startsWith('PATCH'))).toHaveLength(2);
});

test.each([/^PATCH/, /^POST .*versions/, /^POST \/v1\/uploads/])('a lost response to %s is retried', async (on) => {
  fault = { on, run: () => 'lose' };
  await local.write({ note: 'text' }).sync();
  await expectOnlyVersion('note', 'text');
});

test('an edit on the other side during a transfer is kept', async () => {
  const texts = async () => Object.values(await remote.contents()).sort();
  fault = { on: /^PATCH/, run: () => remote.put('note', 'remote 1') };
  await local.write({ note: 'local 1' }).sync();
  expect(await texts()).toEqual(['local 1', 'remote 1']);
  await remote.put('note', 'remote 2', (await remote.versions('note'))[0]!.file);
  fault = { on: /original/, run: () => local.write({ note: 'local 2' }) };
  await local.sync();
  expect(await texts()).toEqual(['local 1', 'local 2', 'remote 2']);
});

test('a file that appears during a download is not overwritten', async () => {
  await remote.put('note', 'remote');
  fault = { on: /original/, run: () => local.write({ note: 'local' }) };
  await local.sync();
  expect(Object.values(await remote.contents()).sort()).toEqual(['local', 'remote']);
});

test('a file that is damaged on the server is not written, and does not stop the others', async () => {
  const stored = join(node.dataDir, 'files', (await remote.put('damaged', 'x'.repeat(4_000_000))).file!);
  for (const part of readdirSync(stored)) truncateSync(join(stored, part), 3_000_000);
  await remote.put('intact', 'x');
  local = new SyncedDirectory(node.directory, remote);
  await expect(local.sync()).rejects.toThrow('cannot sync damaged');
  expect(local.contents()).toEqual({ intact: 'x' });
});

test('a refused file does not stop the others', async () => {
  await expect(local.write({ huge: large('ab'), small: 'x' }).sync()).rejects.toThrow('cannot sync huge: the file has 8600000 bytes');
  expect(await remote.contents()).toEqual({ small: 'x' });
});
