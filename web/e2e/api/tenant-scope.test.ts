// A tenant's scope: moderation and retention in its groups and direct rooms, its suspension, and its erasure.

import { ext, ServerClient, type MessageReports, type TenantStatus } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { Actor, anonymous } from './support/actor';
import { appRoom, appUser, createKey, createTenant, outcome, send, TENANT_SCOPES } from './support/tenant';

interface Shop {
  workspace: string;
  key: Actor;
  ann: Actor;
  /** A member of the workspace who does not belong to the tenant. */
  staff: Actor;
  ticket: string;
  direct: string;
}

let node: HubbubNode, root: Actor, server: ServerClient, other: Shop;

beforeAll(async () => {
  node = await HubbubNode.start();
  root = createKey(node, '--scopes', TENANT_SCOPES);
  server = new ServerClient({ base: node.url, apiKey: root.access });
  other = await shop('other');
});
afterAll(() => node.stop());

async function shop(name: string): Promise<Shop> {
  const { workspace, key } = await createTenant(node, root, name);
  const [ann, staff] = [await appUser(key, 'ann'), await appUser(root, `${name} staff`)];
  await root.ask(`POST /server/rooms/${workspace}/members`, { add: [{ user: staff.id }] });
  return { workspace, key, ann, staff, ticket: await appRoom(key, 'ticket', [ann, staff]), direct: await staff.direct(ann) };
}

const attempt = async (by: Actor, route: string, body?: object): Promise<string> => outcome(await send(by, route, body));
const post = (by: Actor, room: string, text = 'hello'): Promise<string> => attempt(by, `POST /rooms/${room}/messages`, { text });
const token = (key: Actor, user: Actor): Promise<string> => attempt(key, `POST /server/users/${user.id}/tokens`, {});

test("a tenant's rules and sanctions cover its groups and direct rooms, and no other tenant's", async () => {
  const { workspace, key, ann, staff, ticket, direct } = await shop('moderated');
  await key.ask(`POST /moderation/${workspace}/rules`, { rules: [{ name: 'Ads', kind: 'words', values: ['casino'], action: 'block' }] });
  for (const room of [ticket, direct]) expect(await post(ann, room, 'casino')).toBe('moderation_rule');
  expect(await post(other.ann, other.ticket, 'casino')).toBe('ok');

  await key.sanction(workspace, ann, 'timeout');
  expect([await post(ann, direct), await post(staff, direct)]).toEqual(['timed_out', 'ok']);
  await key.sanction(workspace, ann, 'ban');
  expect(await post(ann, ticket)).toBe('banned');
  expect(await key.ask(`POST /server/rooms/${await appRoom(key, 'second')}/members`, { add: [{ user: ann.id }] })).toMatchObject({
    results: [{ error: { reason: 'target_banned' } }],
  });
  await key.ask(`DELETE /moderation/${workspace}/sanctions/${ann.id}`);
  expect(await post(ann, ticket)).toBe('ok');
});

test("a tenant's key reads the reports and the audit log of its groups and direct rooms", async () => {
  const { workspace, key, ann, staff, ticket, direct } = await shop('reported');
  const ids = [await ann.report(ticket, await staff.post(ticket)), await ann.report(direct, await staff.post(direct, 'rude'))];
  await ann.report(ticket, await staff.post(ticket), { escalate: true });
  expect(await ann.ask(`GET /rooms/${direct}/posting`)).toMatchObject({ scope: workspace });
  const { reports } = await key.ask<MessageReports>(`GET /reports?scope=${workspace}`);
  expect(reports.map(({ id }) => id)).toEqual(ids);
  expect(await other.key.status(`GET /reports/${ids[1]}`)).toBe(404);
  await key.ask(`POST /reports/${ids[1]}/resolve`, { outcome: 'deleted' });
  await until(async () => expect(await ann.texts(direct)).toEqual([]));

  await key.ask(`PATCH /server/rooms/${ticket}`, { name: 'Renamed' });
  await until(async () => expect(await key.read(`/moderation/${workspace}/audit?action=updateServerRoom`)).toContain('Renamed'));
});

test("a tenant's key sets a maximum age for its existing and new groups and direct rooms", async () => {
  const { workspace, key, ann, ticket, direct } = await shop('brief');
  const api = new ServerClient({ base: node.url, apiKey: key.access });
  for (const room of [ticket, direct]) await ann.post(room);
  await other.ann.post(other.direct, 'stays');
  expect(await api.updateRetention(workspace, { max_age_s: 1 })).toMatchObject({ max_age_s: 1 });
  const later = await appRoom(key, 'later', [ann]);
  await ann.post(later);
  for (const room of [ticket, direct, later]) await until(async () => expect(await ann.texts(room)).toEqual([]));
  expect(await api.retention(ticket)).toMatchObject({ max_age_s: 0, workspace_max_age_s: 1 });
  expect(await other.ann.texts(other.direct)).toEqual(['stays']);

  expect(await key.status(`PATCH /rooms/${other.workspace}/retention`, { max_age_s: 1 })).toBe(404);
  expect(await createKey(node, '--scopes', 'rooms').status(`PATCH /rooms/${workspace}/retention`, { max_age_s: 0 })).toBe(403);
});

test('a suspended tenant has no sessions, new rooms or posts until it is resumed', async () => {
  const { workspace, key, ann, staff, ticket } = await shop('paused');
  await ann.post(ticket, 'before');
  const { refresh } = await key.ask<{ refresh: string }>(`POST /server/users/${ann.id}/tokens`, { refresh: true });
  expect(await key.status(`PATCH /server/tenants/${workspace}`, { suspended: true })).toBe(403);
  expect(await root.status(`PATCH /server/tenants/${ticket}`, { suspended: true })).toBe(404);
  expect(await root.status(`PATCH /server/tenants/${workspace}`, {})).toBe(400);

  expect(await server.suspendTenant(ext('paused'))).toEqual({ workspace, suspended: true });
  expect([await token(key, ann), await token(root, ann), await post(staff, ticket)]).toEqual(['suspended', 'suspended', 'suspended']);
  expect(await attempt(key, 'POST /server/rooms', { external_id: 'new' })).toBe('suspended');
  expect(await attempt(key, 'POST /server/users', { external_id: 'new' })).toBe('suspended');
  expect(await anonymous(node.url).status('POST /auth/refresh', { refresh })).toBe(401);
  expect(await key.status(`PATCH /server/tenants/${workspace}`, { suspended: false })).toBe(403);
  await until(async () => expect(await attempt(ann, 'GET /me')).toBe('login_revoked'));
  expect(await key.read(`/server/rooms/${ticket}/messages`)).toContain('before');
  expect([await post(other.ann, other.ticket), await attempt(staff, 'GET /me')]).toEqual(['ok', 'ok']);

  expect(await server.resumeTenant(workspace)).toEqual({ workspace, suspended: false });
  expect([await post(await appUser(key, 'ann'), ticket), await post(staff, ticket)]).toEqual(['ok', 'ok']);
});

test('deleting the workspace suspends the tenant for good, and keeps its groups', async () => {
  const { workspace, key, ann, staff, ticket } = await shop('closed');
  await ann.post(ticket, 'kept');
  await server.deleteRoom(workspace);
  expect([await token(key, ann), await post(staff, ticket)]).toEqual(['suspended', 'suspended']);
  await until(async () => expect(await attempt(ann, 'GET /me')).toBe('login_revoked'));
  expect(await staff.texts(ticket)).toEqual(['kept']);
  expect(JSON.stringify(await key.ask('GET /server/rooms'))).toContain(ticket);
  await expect(server.resumeTenant(workspace)).rejects.toThrow('cannot be resumed');
});

test("erasing a tenant removes its keys, rooms and users, and nobody else's", async () => {
  const { workspace, key, ann, staff, ticket, direct } = await shop('erased');
  for (const author of [ann, staff]) for (const room of [ticket, direct]) await author.post(room);
  expect(await key.status(`DELETE /server/tenants/${workspace}`)).toBe(403);
  expect(await createKey(node, '--scopes', 'rooms').status(`DELETE /server/tenants/${workspace}`)).toBe(403);

  const started = await server.eraseTenant(workspace);
  expect(started).toMatchObject({ suspended: true, erasure: {} });
  const finished = await until(async (): Promise<TenantStatus> => {
    const status = await server.tenant(workspace);
    expect(status.erasure?.finished_at).toBeDefined();
    return status;
  });
  expect(finished.erasure).toMatchObject({ requested_at: started.erasure?.requested_at, rooms: 2, users: 1 });
  expect(await server.eraseTenant(workspace)).toEqual(finished);
  expect(await key.status('GET /server/users')).toBe(401);
  for (const room of [workspace, ticket]) expect(await root.status(`GET /server/rooms/${room}`)).toBe(404);
  expect(await server.user(ann.id)).toMatchObject({ display: 'Deleted user', disabled: true });
  await until(async () => expect(await staff.texts(direct)).toEqual([]));
  expect([await attempt(staff, 'GET /me'), await post(other.ann, other.ticket)]).toEqual(['ok', 'ok']);
  await expect(server.resumeTenant(workspace)).rejects.toThrow('cannot be resumed');
});
