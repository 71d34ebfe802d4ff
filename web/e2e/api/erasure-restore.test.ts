// Erasure leaves no trace of a marker word on the embedded store, also after a restore. With encryption it is never readable.

import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { Api } from '../src/api';
import { CONTROL, filesWith, MARKER, plant, SETTINGS, scan, untilFound, untilGone } from '../src/marker';
import { HubbubNode } from '../src/node';
import { deleteAccount, PATIENT, untilErased } from '../src/privacy';

let node: HubbubNode;
afterEach(() => node.stop());

test('the marker is found before erasure, not after it, and not after restoring an older backup without the old data directory', async () => {
  node = await HubbubNode.start([], { ...SETTINGS });
  const { admin, user, group } = await plant(node.url, true);
  const [backup, old] = [join(node.directory, 'backup'), join(node.directory, 'old')];
  await untilFound(node, MARKER);
  node.command(['backup', backup]);

  expect(await untilErased(node.url, await deleteAccount(node.url, user))).toMatchObject({ messages: 9 });
  await untilGone(node, MARKER);
  await untilFound(node, CONTROL);

  await node.kill();
  renameSync(node.dataDir, old);
  expect(() => node.command(['restore', backup, '--ledger', join(old, 'missing')])).toThrow(/cannot read the erasure ledger/);
  expect(() => node.command(['restore', backup, '--ledger', join(backup, 'manifest')])).toThrow(/line 1 is not a ledger entry/);
  expect(existsSync(join(node.dataDir, 'store'))).toBe(false);
  expect(filesWith(backup, MARKER)).not.toEqual([]);
  node.command(['restore', backup]);
  await node.run();
  // No waiting: the very first responses must already be clean.
  const api = new Api(node.url);
  expect(await api.texts(admin, group)).toEqual([CONTROL]);
  await expect(api.ask('GET', '/v1/me', user)).rejects.toThrow(/ 401 /);
  await untilFound(node, CONTROL);
  await untilGone(node, MARKER);
});

/** Starts a node with three users, and backs it up into a directory of its own. */
async function backedUp(): Promise<string> {
  node = await HubbubNode.start();
  node.command(['user', 'add-all', node.file('users', 'ada\nbob\ncy\n')]);
  const backup = join(node.directory, 'backups', 'monday');
  mkdirSync(dirname(backup));
  node.command(['backup', backup]);
  return backup;
}

async function loseData(): Promise<void> {
  await node.end();
  rmSync(node.dataDir, { recursive: true });
}

async function accountsAfterStart(): Promise<string[]> {
  await node.run();
  const words = node.command(['user', 'list']).split(/\s+/);
  return ['ada', 'bob', 'cy'].filter((name) => words.includes(name));
}

test('a second restore keeps the erasures made since the first, and so does a node that lacks the restored ledger', async () => {
  const backup = await backedUp();
  node.command(['user', 'delete', 'bob', '--yes']);
  await loseData();
  node.command(['restore', backup]);
  expect(await accountsAfterStart()).toEqual(['ada', 'cy']);
  await node.end();
  node.command(['user', 'delete', 'cy', '--yes']);
  rmSync(node.dataDir, { recursive: true });
  node.command(['restore', backup, '--erasures-after-restore', 'repeat']);
  rmSync(join(node.dataDir, 'erasures.jsonl'));
  expect(await accountsAfterStart()).toEqual(['ada']);
});

test("a copy's erasures reach the original's restore only by the operator's choice", async () => {
  const backup = await backedUp();
  await loseData();
  node.command(['restore', backup, '--pause-outbound']);
  await node.run();
  node.command(['outbound', 'resume']);
  node.command(['user', 'delete', 'bob', '--yes']);
  await loseData();
  expect(() => node.command(['restore', backup])).toThrow('--erasures-after-restore');
  node.command(['restore', backup, '--erasures-after-restore', 'ignore']);
  expect(await accountsAfterStart()).toEqual(['ada', 'bob', 'cy']);

  const later = join(dirname(backup), 'tuesday');
  node.command(['backup', later]);
  await loseData();
  node.command(['restore', later]);
  expect(await accountsAfterStart()).toEqual(['ada', 'bob', 'cy']);
});

test("a copy that backs up beside the original keeps its erasures out of the original's ledger", async () => {
  const backup = await backedUp();
  const ofCopy = join(dirname(backup), 'copy');
  await loseData();
  node.command(['restore', backup]);
  await node.run();
  node.command(['backup', ofCopy]);
  await node.end();
  node.command(['user', 'delete', 'bob', '--yes']);
  rmSync(node.dataDir, { recursive: true });
  expect(() => node.command(['restore', backup])).toThrow('--erasures-after-restore');
  node.command(['restore', backup, '--erasures-after-restore', 'ignore']);
  expect(await accountsAfterStart()).toEqual(['ada', 'bob', 'cy']);

  await loseData();
  node.command(['restore', ofCopy]);
  expect(await accountsAfterStart()).toEqual(['ada', 'cy']);
});

test('a restore without a ledger needs a flag, and the empty ledger of a new data directory does not count', async () => {
  const backup = await backedUp();
  node.command(['user', 'delete', 'bob', '--yes']);
  await loseData();
  rmSync(join(dirname(backup), 'erasures.jsonl'));
  expect(() => node.command(['restore', backup])).toThrow('--no-ledger');
  writeFileSync(join(node.dataDir, 'erasures.jsonl'), '');
  expect(() => node.command(['restore', backup])).toThrow('--no-ledger');
  expect(node.command(['restore', backup, '--no-ledger'])).toContain('no erasure ledger was found');
  expect(await accountsAfterStart()).toEqual(['ada', 'bob', 'cy']);
});

test('with encryption, a scan without the key never finds the marker', async () => {
  node = await HubbubNode.start([], {
    ...SETTINGS,
    HUBBUB_STORE_SEGMENT_MS: '3600000',
    HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64'),
  });
  const { admin, group } = await plant(node.url, false);
  const api = new Api(node.url);
  expect(await api.texts(admin, group)).toContain(`reply ${MARKER}`);
  await expect.poll(async () => JSON.stringify(await api.ask('GET', '/v1/search?q=reply', admin)), PATIENT).toContain(MARKER);
  delete node.env.HUBBUB_ENCRYPTION_KEY;
  expect(scan(node, MARKER)).toEqual(['unreadable index']);
  node.command(['backup', join(node.directory, 'backup')]);
  await node.end();
  expect(filesWith(node.directory, MARKER)).toEqual([]);
});
