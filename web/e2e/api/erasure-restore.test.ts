// Erasure leaves no trace of a marker word on the embedded store, also after a restore. With encryption it is never readable.

import { randomBytes } from 'node:crypto';
import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { Api } from '../src/api';
import { CONTROL, filesWith, MARKER, plant, SETTINGS, scan, untilFound, untilGone } from '../src/marker';
import { HubbubNode } from '../src/node';
import { deleteAccount, PATIENT, untilErased } from '../src/privacy';

let node: HubbubNode;
afterEach(() => node.stop());

test('the marker is found before erasure, not after it, and not after restoring an older backup with the ledger', async () => {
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
  node.command(['restore', backup, '--ledger', join(old, 'erasures.jsonl')]);
  await node.run();
  // No waiting: the very first responses must already be clean.
  const api = new Api(node.url);
  expect(await api.texts(admin, group)).toEqual([CONTROL]);
  await expect(api.ask('GET', '/v1/me', user)).rejects.toThrow(/ 401 /);
  await untilFound(node, CONTROL);
  await untilGone(node, MARKER);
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
