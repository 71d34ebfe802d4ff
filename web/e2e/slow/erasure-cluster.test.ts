// Export, retention and erasure with rooms on several nodes, one of which fails.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { Group } from '../src/group';
import { deleteAccount, exportData, PATIENT, untilErased } from '../src/privacy';

const files = mkdtempSync(join(tmpdir(), 'hubbub-e2e-files-'));
let cluster: Group;

afterAll(async () => {
  await cluster?.stop();
  rmSync(files, { recursive: true });
});

test('the remaining nodes finish the work, and every node ends up with the ledger entry', async () => {
  cluster = await Group.start(3, { HUBBUB_FILES_DIR: files });
  const [first, second] = cluster.urls as [string, string];
  const api = new Api(first);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const rooms = await Promise.all(Array.from({ length: 12 }, () => api.room(ben, 'group', {}, [ann])));
  for (const room of rooms) {
    await api.post(ann, room, 'stays');
    await api.post(ben, room, 'erased');
    await api.ask('PATCH', `/v1/rooms/${room}/retention`, ben, { disappear_after_s: 5 });
  }
  expect((await fetch((await exportData(second, ben)).replace(second, first))).status).toBe(200);
  await Promise.all(rooms.map((room) => api.post(ann, room, 'expires')));
  const erasure = await deleteAccount(second, ben);
  await cluster.kill(2);
  expect(await untilErased(first, erasure)).toMatchObject({ messages: rooms.length });
  for (const room of rooms) {
    await expect.poll(() => api.texts(ann, room), PATIENT).toEqual(['stays']);
    expect(await api.ask('GET', `/v1/rooms/${room}/members`, ann)).toMatchObject({ members: [{ user: ann.id, role: 'owner' }] });
  }
  await cluster.run(2);
  for (const node of [1, 2, 3])
    await expect.poll(() => readFileSync(join(cluster.directory, `node-${node}/data/erasures.jsonl`), 'utf8'), PATIENT).toContain(ben.id);
}, 240_000);
