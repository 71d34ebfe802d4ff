// Shared documents across crashes, backups, encryption at rest and erasure.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { RequestError } from '@hubbub/sdk';
import { strFromU8, unzipSync } from 'fflate';
import { expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { append, documentsAs, edit, online } from '../src/documents';
import { Group } from '../src/group';
import { CONTROL, filesWith, MARKER, scan, untilGone } from '../src/marker';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { deleteAccount, exportData, untilErased } from '../src/privacy';

async function start(env: Record<string, string> = {}) {
  const node = await HubbubNode.start([], env);
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const { room } = await workspaceWithChannel(api, ann, [ben]);
  return { node, api, ann, ben, room, documents: documentsAs(node.url, ann) };
}

test('saved text survives a crash and a restore, and is encrypted in both', async () => {
  const { node, ann, room, documents } = await start({ HUBBUB_ENCRYPTION_KEY: randomBytes(32).toString('base64') });
  const info = await documents.create(room, { title: MARKER, text: MARKER });
  const shared = await edit(await online(node.url, ann), info);
  await append(shared, ` typed ${MARKER}`);
  shared.close();
  await node.kill();
  const backup = join(node.directory, 'backup');
  node.command(['backup', backup]);
  expect(filesWith(node.directory, MARKER)).toEqual([]);
  node.env.HUBBUB_NODE_DATA_DIR = join(node.directory, 'restored');
  node.command(['restore', backup]);
  await node.run();
  expect(await until(() => documents.text(room, info.id))).toMatchObject({ text: `${MARKER} typed ${MARKER}` });
  expect(await documents.version(room, info.id, 0)).toMatchObject({ text: MARKER });
});

test('erasure removes a former member’s text everywhere, and deleting the channel removes the rest', async () => {
  const { node, api, ann, ben, room, documents } = await start();
  const info = await documentsAs(node.url, ben).create(room, { title: MARKER });
  const [kept, erased] = [await edit(await online(node.url, ann), info), await edit(await online(node.url, ben), info)];
  await append(kept, `${CONTROL} []`);
  await eventually(() => erased.text.length).toBeGreaterThan(0);
  erased.text.insert(erased.text.length - 1, MARKER);
  await erased.saved();
  const { revision } = (await documents.saveVersion(room, info.id)).versions[0]!;
  await documents.restore(room, info.id, revision);
  await api.ask('POST', `/v1/rooms/${room}/leave`, ben);
  expect(scan(node, MARKER)).toEqual(['records']);

  const archive = unzipSync(new Uint8Array(await (await fetch(await exportData(node.url, ben))).arrayBuffer()));
  expect(JSON.parse(strFromU8(archive['documents.json']!))).toEqual([{ room, document: info.id, title: MARKER, passages: [MARKER] }]);
  await untilErased(node.url, await deleteAccount(node.url, ben));
  await eventually(() => kept.text.toJSON()).toBe(`${CONTROL} []`);
  expect(await documents.version(room, info.id, revision)).toMatchObject({ text: `${CONTROL} []` });
  expect([scan(node, MARKER), scan(node, CONTROL)]).toEqual([[], ['records']]);

  await api.ask('DELETE', `/v1/rooms/${room}`, ann);
  await untilGone(node, CONTROL);
});

test('documents and their versions count towards the storage quota, and a user over it keeps them', async () => {
  const { node, api, ann, ben, room, documents } = await start({ HUBBUB_FILES_USER_BYTES_MAX: '100000' });
  const used = async (user: Person) => (await api.ask<{ used_bytes: number }>('GET', '/v1/me/storage', user)).used_bytes;
  const [text, bens, full] = ['x'.repeat(40_000), documentsAs(node.url, ben), { code: 'quota_exceeded' }];
  const info = await documents.create(room, { text });
  expect(await used(ann)).toBeGreaterThan(40_000);
  await expect(documents.create(room, { text: 'x'.repeat(60_000) })).rejects.toMatchObject(full);
  const { revision } = (await documents.saveVersion(room, info.id)).versions[0]!;
  expect(await used(ann)).toBeGreaterThan(80_000);

  // Each restore saves the text before it as a version, which Ben pays for.
  const restoreOften = async () => {
    for (let count = 0; count < 6; count++) await bens.restore(room, info.id, revision);
  };
  await expect(restoreOften()).rejects.toMatchObject(full);
  expect(await used(ben)).toBeGreaterThan(100_000);
  await expect(append(await edit(await online(node.url, ben), info), '!')).rejects.toMatchObject(full);
  expect(await bens.text(room, info.id)).toMatchObject({ text });
  await append(await edit(await online(node.url, ann), info), '!');

  // Ben can delete text. The first deletion saves Ann's change as a version, and the others save none.
  const shortened = await edit(await online(node.url, ben), info);
  const usage = new Set<number>();
  for (let count = 0; count < 3; count++) {
    shortened.text.delete(0, 1_000);
    await shortened.saved();
    usage.add(await used(ben));
  }
  expect(usage.size).toBe(1);
  expect(await bens.text(room, info.id)).toMatchObject({ text: `${text.slice(3_000)}!` });

  await documents.delete(room, info.id);
  expect([await used(ann), await used(ben)]).toEqual([0, 0]);
});

test('room requests have their own rate limit', async () => {
  const { node, ann, room } = await start({ HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '1', HUBBUB_LIMITS_USER_EVENTS_BURST: '10' });
  const client = await online(node.url, ann);
  const burst = () =>
    Promise.all(Array.from({ length: 200 }, () => client.rpc(room, 'unknown', null).catch((error: RequestError) => error.code)));
  expect([...new Set(await burst())]).toEqual(['not_found']);
  await eventually(burst).toContain('rate_limited');
  expect(await client.now(room, { post: { text: 'still allowed' } })).toMatchObject({ room });
});

test('three editors on three nodes, one offline for a while, converge after the owner is killed', { tags: 'cluster' }, async () => {
  const cluster = await Group.start(3);
  onTestFinished(() => cluster.stop());
  await eventually(() => cluster.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)?.length).toBe(3);
  // Ownership must not change between finding the owner and killing it.
  cluster.command(0, ['cluster', 'rebalance', '--max-moves', '0']);
  const api = new Api(cluster.urls[0]!);
  const users = [await api.person('Ann'), await api.person('Ben'), await api.person('Cy')];
  const room = await until(() => api.room(users[0]!, 'group', { name: 'Team' }, users.slice(1)));
  const info = await until(() => documentsAs(cluster.urls[0]!, users[0]!).create(room));
  const owner = await until(async () => {
    await api.post(users[0]!, room, 'activity');
    const top = JSON.parse(cluster.command(0, ['--json', 'top', '--once'])) as { rooms: { room: string; node: number }[] };
    const rows = top.rooms.filter((row) => row.room === room);
    expect(rows).toHaveLength(1);
    // Node ids rise in the order of joining, but are not consecutive.
    const { status } = JSON.parse(cluster.command(0, ['--json', 'cluster', 'status'])) as { status: { nodes: { node: number }[] } };
    return status.nodes.filter(({ node }) => node < rows[0]!.node).length;
  });
  const urlsFrom = (first: number) => [0, 1, 2].map((step) => cluster.urls[(owner + first + step) % 3]!);
  const clients = await Promise.all(users.map((user, index) => online(urlsFrom(index), user)));
  const editors = await Promise.all(clients.map((client) => edit(client, info)));
  const words: string[] = [];
  const type = (phase: string) =>
    editors.forEach(({ text }, index) => {
      words.push(`${phase}${index}`);
      text.insert(text.toJSON().indexOf(' ') + 1, `${phase}${index} `);
    });

  type('together');
  await Promise.all(editors.map((each) => each.saved()));
  clients[2]!.connection.stop();
  type('apart');
  await Promise.all(editors.slice(0, 2).map((each) => each.saved()));
  type('dying');
  await cluster.kill(owner);
  type('ownerless');
  await Promise.all(editors.slice(0, 2).map((each) => each.saved()));
  expect(editors[2]).toMatchObject({ status: 'offline', hasUnsaved: true });
  clients[2]!.connection.start();
  await editors[2]!.saved();

  const { text } = await until(() => documentsAs(urlsFrom(1)[0]!, users[0]!).text(room, info.id));
  expect(text.trim().split(' ').sort()).toEqual(words.sort());
  await eventually(() => editors.map((each) => each.text.toJSON())).toEqual([text, text, text]);
});
