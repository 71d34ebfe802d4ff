// Data export and account erasure: content, permissions, handover and crashes.
// @module-tag quick

import { randomBytes } from 'node:crypto';
import { fetchErasureReceipt, uuidv7, type ErasureReceipt, type ErasureReceipts, type Page } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { png } from '../src/media';
import { HubbubNode } from '../src/node';
import { deleteAccount, exportData, PATIENT, postFile, postMany, untilErased } from '../src/privacy';
import { unzip } from '../src/unzip';

let node: HubbubNode, api: Api, admin: Person, ben: Person, key: Person, otherKey: Person;

async function apiKey(scope: string): Promise<Person> {
  const { secret } = await api.ask<{ secret: string }>('POST', '/v1/admin/api-keys', admin, { name: scope, scopes: [scope] });
  return { ...admin, access: secret };
}

async function roles(room: string) {
  const { members } = await api.ask<{ members: { user: string; role: string }[] }>('GET', `/v1/rooms/${room}/members`, ben);
  return Object.fromEntries(members.map(({ user, role }) => [user, role]));
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, ben] = [await api.person('Admin'), await api.person('Ben')];
  [key, otherKey] = [await apiKey('privacy'), await apiKey('users')];
});
afterAll(() => node.stop());

test("an export has the user's data, also from a room they left, and nobody else's", { tags: 'extended' }, async () => {
  const ann = await api.person('Ann');
  const room = await api.room(ben, 'group', { name: 'Book club' }, [ann]);
  const messages = `/v1/rooms/${room}/messages`;
  const [theirs, edited, deleted] = [
    await api.post(ben, room, 'secret of Ben'),
    await api.post(ann, room, 'helo'),
    await api.post(ann, room, 'secret slip'),
  ];
  await api.ask('PATCH', `${messages}/${edited.seq}`, ann, { text: 'hello "مرحبا"\n👋' });
  await api.ask('DELETE', `${messages}/${deleted.seq}`, ann);
  for (const emoji of ['👍', '🎉']) await api.ask('PUT', `${messages}/${theirs.seq}/reactions/${emoji}`, ann);
  await api.ask('DELETE', `${messages}/${theirs.seq}/reactions/🎉`, ann);
  const large = randomBytes(400_000).toString('hex');
  const files = [await postFile(node.url, ann, room, 'Übung.txt', large), await postFile(node.url, ann, room, 'Übung.txt', 'small')];
  await api.ask('POST', `/v1/rooms/${room}/leave`, ann);
  await api.ask('PATCH', `/v1/rooms/${room}`, ben, { name: 'secret name' });
  expect(await api.ask('GET', '/v1/me/export', ann)).toEqual({ state: 'none', percent: 0 });

  const url = await exportData(node.url, ann);
  const archive = await unzip(url);
  const json = (name: string) => JSON.parse(archive[`${name}.json`]!);
  expect(json('profile')).toMatchObject({ id: ann.id, name: ann.name, display: 'Ann' });
  expect(json('devices')).toMatchObject([{ label: 'a test', address: '127.0.0.1' }]);
  expect(json('rooms')).toMatchObject([{ room, name: 'Book club', role: null }]);
  expect(json('reactions')).toMatchObject([{ room, seq: theirs.seq, emoji: '👍' }]);
  expect(json('messages')).toMatchObject([
    { room, text: 'hello "مرحبا"\n👋', earlier_versions: ['helo'] },
    ...files.map((id) => ({ attachments: [{ id }] })),
  ]);
  expect(files.map((id) => archive[`files/${id}/Übung.txt`])).toEqual([large, 'small']);
  expect(Object.values(archive).join()).not.toMatch(/secret|argon2/);

  const second = await exportData(node.url, key, `/v1/server/users/${ann.id}/export`);
  expect(Object.keys(await unzip(second))).toEqual(Object.keys(archive));
  expect((await fetch(url)).status).toBe(404);
  const erasure = await api.ask<ErasureReceipt>('DELETE', `/v1/server/users/${ann.id}`, key);
  expect(await untilErased(node.url, erasure)).toMatchObject({ requested_by: 'api_key', messages: 4 });
  expect((await fetch(second)).status).toBe(404);
});

test('an exported profile picture has a file extension', { tags: 'extended' }, async () => {
  const cat = await api.person('Cat');
  const body = new Uint8Array(png(64, 64));
  await fetch(`${node.url}/v1/me/picture`, { method: 'PUT', headers: { authorization: `Bearer ${cat.access}` }, body });
  const archive = await unzip(await exportData(node.url, cat));
  expect(Object.keys(archive)).toContainEqual(expect.stringMatching(/\/picture\.(png|jpeg|webp)$/));
});

test('erasure hands over rooms, removes reactions, frees the name and cannot be reversed', async () => {
  const [owner, moderator] = [await api.person('Owner'), await api.person('Moderator')];
  const workspace = await api.room(owner, 'workspace', { name: 'Acme' }, [ben, moderator]);
  const channel = await api.room(owner, 'channel', { name: 'private', workspace }, [ben, moderator]);
  await api.room(owner, 'group', { name: 'alone' }, []);
  await api.ask('PUT', `/v1/rooms/${channel}/members/${moderator.id}`, owner, { role: 'moderator' });
  const { seq } = await api.post(ben, channel, 'stays');
  await api.ask('PUT', `/v1/rooms/${channel}/messages/${seq}/reactions/👍`, owner);
  await api.post(owner, channel, 'goes');

  const erasure = await deleteAccount(node.url, owner);
  await expect(api.post(owner, channel, 'too late')).rejects.toThrow(/ 401 /);
  const receipt = await untilErased(node.url, erasure);
  expect(receipt).toMatchObject({ requested_by: 'user', messages: 1, rooms_left: 3, rooms_handed_over: 2 });
  expect(receipt.erased).toEqual(expect.arrayContaining(['profile', 'devices', 'files', 'search']));
  expect(await roles(workspace)).toEqual({ [ben.id]: 'owner', [moderator.id]: 'member' });
  expect(await roles(channel)).toEqual({ [ben.id]: 'member', [moderator.id]: 'owner' });
  expect(await api.texts(ben, channel)).toEqual(['stays']);
  const { marks } = await api.ask<Page>('GET', `/v1/rooms/${channel}/messages?before=${seq + 1}`, ben);
  expect(marks).toMatchObject([{ body: { react: { on: false } } }]);

  expect(await api.ask('GET', `/v1/users?ids=${owner.id}`, ben)).toMatchObject({ users: [{ display: 'Deleted user' }] });
  for (const query of ['owner', 'deleted']) expect(await api.ask('GET', `/v1/users?q=${query}`, ben)).toMatchObject({ users: [] });
  await expect(api.ask('PATCH', `/v1/admin/users/${owner.id}`, admin, { disabled: false })).rejects.toThrow(/was deleted/);
  await api.ask('PATCH', '/v1/me', moderator, { name: owner.name });
  expect(await api.ask('DELETE', `/v1/admin/users/${owner.id}`, admin)).toEqual(receipt);
  await expect(fetchErasureReceipt(node.url, `${owner.id}_${uuidv7()}`)).rejects.toMatchObject({ code: 'not_found' });
});

test('erasure removes reactions with events that a returning client can apply, also in an archived room', async () => {
  const leaver = await api.person('Leaver');
  const workspace = await api.room(ben, 'workspace', { name: 'Old' }, [leaver]);
  const channel = await api.room(ben, 'channel', { name: 'old', workspace }, [leaver]);
  const { seq } = await api.post(ben, channel, 'stays');
  for (const emoji of ['👍', 'secret']) await api.ask('PUT', `/v1/rooms/${channel}/messages/${seq}/reactions/${emoji}`, leaver);
  await api.ask('PATCH', `/v1/rooms/${channel}`, ben, { name: 'old', workspace, archived: true });

  await untilErased(node.url, await deleteAccount(node.url, leaver));
  const removals = async (): Promise<unknown[]> => {
    const { events } = await api.ask<Page>('GET', `/v1/rooms/${channel}/messages?after=${seq}`, ben);
    return events.filter(({ user, cmid }) => user === leaver.id && cmid.startsWith('65726173-6564')).map(({ body }) => body);
  };
  expect(await removals()).toEqual([{ react: { target: seq, emoji: '👍', on: false } }, 'erased']);
});

test('requests without the right or the password change nothing', async () => {
  const server = `/v1/server/users/${ben.id}`;
  const refused: [string, Person | null, number, object?][] = [
    ['POST /v1/me/export', null, 401],
    ['GET /v1/me/export', null, 401],
    ['DELETE /v1/me', null, 401, {}],
    ['DELETE /v1/me', ben, 403, {}],
    ['DELETE /v1/me', ben, 401, { password: 'not the password' }],
    ['DELETE /v1/me', admin, 403, { password: admin.password }],
    [`DELETE /v1/admin/users/${ben.id}`, null, 401],
    [`DELETE /v1/admin/users/${admin.id}`, ben, 403],
    [`DELETE /v1/admin/users/${admin.id}`, admin, 403],
    [`DELETE /v1/admin/users/${uuidv7()}`, admin, 404],
    [`DELETE /v1/server/users/${admin.id}`, key, 403],
    [`POST /v1/server/users/${uuidv7()}/export`, key, 404],
    ['GET /v1/admin/erasures', null, 401],
    ['GET /v1/admin/erasures', ben, 403],
    ['GET /v1/erasures/nonsense', null, 404],
  ];
  for (const route of [`DELETE ${server}`, `POST ${server}/export`, `GET ${server}/export`])
    refused.push([route, null, 401], [route, admin, 401], [route, otherKey, 403]);
  for (const [route, by, status, body] of refused) {
    const [method, path] = route.split(' ');
    await expect(api.ask(method!, path!, by, body), route).rejects.toThrow(` ${status} `);
  }
  for (const user of [admin, ben]) expect(await api.ask('GET', '/v1/me', user)).toMatchObject({ name: user.name });
});

test('the command line needs --yes, and leaves a former name with its new holder', async () => {
  const [leaver, heir] = [await api.person('Leaver'), await api.person('Heir')];
  await api.ask('PATCH', '/v1/me', leaver, { name: 'renamed' });
  await api.ask('PATCH', '/v1/me', heir, { name: leaver.name });
  expect(() => node.command(['user', 'delete', 'renamed'])).toThrow(/--yes/);
  expect(node.command(['user', 'delete', 'renamed', '--yes'])).toContain(`erased user ${leaver.id}`);
  expect(node.command(['user', 'list'])).toContain(leaver.name);
  const first = await api.ask<ErasureReceipts>('GET', '/v1/admin/erasures?limit=1', admin);
  expect(first.erasures).toMatchObject([{ user: leaver.id, requested_by: 'cli' }]);
  expect(JSON.stringify(await api.ask('GET', `/v1/admin/erasures?cursor=${first.cursor}`, admin))).not.toContain(leaver.id);
});

test('an erasure continues after a crash and deletes each message once', { tags: 'extended' }, async () => {
  const writer = await api.person('Writer');
  const room = await api.room(ben, 'group', {}, [writer]);
  await postMany(node.url, writer, room, 300);
  const { seq } = await api.post(ben, room, 'stays');
  const head = async () => (await api.ask<{ head: number }>('GET', `/v1/rooms/${room}`, ben)).head;
  const erasure = await api.ask<ErasureReceipt>('DELETE', `/v1/admin/users/${writer.id}`, admin);
  await expect.poll(head, { ...PATIENT, interval: 10 }).toBeGreaterThan(seq);
  await node.kill();
  await node.run();
  expect(await untilErased(node.url, erasure)).toMatchObject({ messages: 300 });
  expect(await head()).toBe(seq + 300 + 1);
  expect(JSON.parse(node.command(['export', room]))).toMatchObject({ text: 'stays' });
});
