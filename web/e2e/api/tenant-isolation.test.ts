// One tenant's user and key try every documented route and WebSocket request on another tenant. The server has default settings.

import { randomUUID } from 'node:crypto';
import { uuidv7 } from '@hubbub/sdk';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { postFile } from '../src/privacy';
import { Actor } from './support/actor';
import { readDocument, sample, type Operation } from './support/samples';
import { appRoom, appUser, createKey, createTenant, RequestSocket, send, TENANT_SCOPES } from './support/tenant';

/** Part of every name, text and custom field of the other tenant. */
const SECRET = 'confidential';
/** The encryption device of the other tenant's user. */
const device = uuidv7();
const openapi = readDocument('openapi');

/** Operations that accept any id, because they only store or remove the caller's own entry for it or return the caller's own data. */
const OWN_DATA = new Set([
  'unblockUser',
  'unsaveMessage',
  'savedInRoom',
  'unfollowThread',
  'deleteReminder',
  'setSidebarSections',
  'unhideRoom',
]);
/** Operations that accept a foreign id in the body, with a part of the response that shows that it reached nothing. */
const WITHOUT_EFFECT: Record<string, string> = {
  claimKeys: '"keys":[]',
  queryKeys: '"devices":[]',
  sendToDevices: '"unknown":[{',
  bulkDelete: '"deleted":0',
  dryRunModerationRules: '"scanned":0',
  saveModerationRules: '"exempt_users"',
  createRoom: 'id_conflict',
};
/** Fields that a valid request needs beyond what its schema says. */
const FIELDS: Record<string, object> = {
  putSanction: { kind: 'ban' },
  setReminder: { at: Date.now() + 86_400_000 },
  scheduleMessage: { at: Date.now() + 86_400_000, text: 'text' },
  edit: { text: 'text' },
  createDocument: { title: 'text' },
};

/** Query parameters that exclude each other. Each is left out of one request. */
const EXCLUSIVE: Record<string, string[]> = { members: ['q', 'ids'] };

let node: HubbubNode, root: Actor, ann: Actor, bob: Actor, keyA: Actor, keyB: Actor;
let ownRoom: string, ownWorkspace: string, rooms: string[], parameters: Record<string, string>;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_API_KEYS_REQUESTS_PER_MINUTE: '0' });
  root = createKey(node, '--scopes', `${TENANT_SCOPES},bots,webhooks`);
  const [a, b] = [await createTenant(node, root, 'a'), await createTenant(node, root, SECRET)];
  [keyA, keyB, ownWorkspace] = [a.key, b.key, a.workspace];
  ann = await appUser(keyA, 'customer-1');
  await keyA.ask(`POST /server/rooms/${a.workspace}/members`, { add: [{ user: ann.id, role: 'owner' }] });
  ownRoom = await appRoom(keyA, 'ticket-42', [], { owner: ann.id });

  const custom = { note: SECRET };
  bob = await appUser(keyB, 'customer-1', { display: `Bob ${SECRET}`, custom });
  const keys = JSON.stringify({ keys: { k: SECRET }, signatures: {} });
  await bob.ask(`PUT /keys/devices/${device}`, { keys, pre_keys: { keys: [], fallback: { id: 'last', key: SECRET } } });
  const ticket = await appRoom(keyB, 'ticket-42', [], { owner: bob.id, custom, settings: { name: SECRET } });
  await keyB.ask(`PUT /server/rooms/${ticket}/access`, { viewers: 'signed_in', post: true, react: true });
  const channel = await bob.create('channel', [], { name: SECRET, public: true, workspace: b.workspace });
  const direct = await bob.direct(await appUser(keyB, 'customer-2'));
  const seq = await bob.post(ticket, SECRET);
  const document = await bob.ask<{ id: string }>(`POST /rooms/${ticket}/documents`, { title: SECRET });
  const file = await postFile(node.url, bob, ticket, `${SECRET}.txt`, SECRET);
  const reporter = await appUser(keyB, 'customer-2');
  await reporter.ask(`POST /rooms/${channel}/join`);
  const report = await reporter.report(channel, await bob.post(channel, SECRET));
  rooms = [ticket, b.workspace, channel, direct];
  parameters = { user: bob.id, device, seq: String(seq), file, document: document.id, report, emoji: 'x', variant: 'original' };
});
afterAll(() => node.stop());
// The rules that a test saves contain the ids that it sent, which the next test would take for a leak.
afterEach(async () => {
  const path = `/moderation/${ownWorkspace}/rules`;
  for (const { id } of (await keyA.ask<{ rules: { id: string }[] }>(`GET ${path}`)).rules) await keyA.ask(`DELETE ${path}/${id}`);
});

/** Everything about the other tenant that a request could change. */
async function victimState(): Promise<string[]> {
  const paths = rooms.flatMap((room) => [`/server/rooms/${room}`, `/server/rooms/${room}/members`, `/server/rooms/${room}/access`]);
  const byKey = [...paths, `/server/users/${bob.id}`, `/moderation/${rooms[1]}/sanctions`, `/moderation/${rooms[1]}/rules`];
  const own = ['/me/requests', '/activity', `/keys/devices/${device}/inbox`, `/rooms/${rooms[0]}/documents`];
  const state = await Promise.all([...byKey.map((path) => keyB.read(path)), ...own.map((path) => bob.read(path))]);
  return [...state, (await bob.rooms()).toSorted().join()];
}

/** The other tenant's secret, and those of its ids that the request did not contain. */
const leaks = (request: string, response: string): string[] =>
  [SECRET, bob.id, ...rooms].filter((each) => response.includes(each) && !request.includes(each));

/** The request for one target room, with the other tenant's user wherever a user fits. */
function requestOf(
  method: string,
  template: string,
  operation: Operation,
  room: string,
  omitted: string,
): { route: string; body: unknown } {
  const numbers = { version: '1', revision: '1' };
  const values: Record<string, string> = { ...parameters, ...numbers, room, scope: room };
  const path = template.slice('/v1'.length).replace(/\{(\w+)\}/g, (_, name: string) => values[name] ?? randomUUID());
  const users = { ids: bob.id, users: bob.id, user: bob.id, member: bob.id, involving: bob.id };
  const known: Record<string, string> = { ...users, room, rooms: room, workspace: room, scope: room, q: 'confiden' };
  const query = (operation.parameters ?? []).filter((each) => each.in === 'query' && (each.required || each.name! in known));
  const pairs = query.filter(({ name }) => name !== omitted).map(({ name }) => `${name}=${known[name!] ?? '1'}`);
  const schema = operation.requestBody?.content['application/json']?.schema;
  const body = schema && { ...(sample(openapi, schema, { user: bob.id, room, device }) as object), ...FIELDS[operation.operationId] };
  return { route: `${method.toUpperCase()} ${path}${pairs.length ? '?' : ''}${pairs.join('&')}`, body };
}

test.each(['user', 'key', 'key as its user', 'key as the other user', 'key in the other workspace'])(
  "no route shows or changes another tenant's data for a %s",
  async (caller) => {
    const headers = {
      'key as its user': { 'hubbub-user': ann.id },
      'key as the other user': { 'hubbub-user': bob.id },
      'key in the other workspace': { 'hubbub-workspace': rooms[1]! },
    }[caller] as Record<string, string> | undefined;
    const [before, failures, tried] = [await victimState(), new Set<string>(), new Set<string>()];
    for (const [template, item] of Object.entries(openapi.paths).filter(([path]) => path.startsWith('/v1/'))) {
      for (const [method, operation] of Object.entries(item).filter(([name]) => name !== 'parameters')) {
        const requests = (EXCLUSIVE[operation.operationId] ?? ['']).flatMap((omitted) =>
          [...rooms, ownRoom, ownWorkspace].map((room) => requestOf(method, template, operation, room, omitted)),
        );
        for (const [text, { route, body }] of new Map(requests.map((request) => [JSON.stringify(request), request]))) {
          const foreign = [bob.id, ...rooms, parameters.file!, parameters.report!];
          if (method !== 'get' && !foreign.some((id) => text.includes(id))) continue;
          const reply = await send(caller === 'user' ? ann : keyA, route, body, headers);
          const name = operation.operationId;
          tried.add(name);
          if (leaks(text, reply.text).length > 0) failures.add(`${name} reveals ${reply.text}`);
          // A 400 would mean that the request never reached the permission check.
          const isForeign = [...rooms, parameters.report!].some((id) => route.split('?')[0]!.includes(id));
          const isAboutUser = route.split('?')[0]!.includes(bob.id);
          const isRefused = [401, 403, 404].includes(reply.status) || (!isForeign && reply.status === 400);
          const hasNoEffect = name in WITHOUT_EFFECT && reply.text.includes(WITHOUT_EFFECT[name]!);
          const isInBody = !hasNoEffect && foreign.some((id) => JSON.stringify(body ?? {}).includes(id));
          if ((isForeign || isAboutUser || isInBody) && !isRefused && !OWN_DATA.has(name))
            failures.add(`${name}: ${reply.status} ${reply.text.replace(/"request".*/, '')}`);
        }
      }
    }
    expect([...failures]).toEqual([]);
    expect(tried.size).toBeGreaterThan(180);
    expect(await victimState()).toEqual(before);
  },
);

test("attaching another tenant's file gives no access to it", async () => {
  const { attachment } = await bob.ask<{ attachment: object }>(`GET /files/${parameters.file}`);
  await ann.post(await ann.create('group'), 'forwarded', { attachments: [{ ...attachment, name: 'copy.txt' }] });
  expect(await ann.status(`GET /files/${parameters.file}`)).toBe(404);
});

test('searches and lists stay inside the tenant', { tags: 'quick' }, async () => {
  const paths = ['/users?q=bob', '/users?q=customer', `/users?ids=${bob.id}`, '/search?q=bob', '/search?q=confiden&type=rooms', '/bots'];
  for (const path of paths) expect(leaks('', (await send(ann, `GET ${path}`)).text), path).toEqual([]);
  expect(await bob.read('/users?q=bob')).toContain(SECRET);
  expect(await keyB.read('/server/users')).toContain(bob.id);
  expect(await keyB.read('/server/rooms')).toContain(rooms[0]);
});

test("no WebSocket request shows or changes another tenant's data", async () => {
  const asyncapi = readDocument('asyncapi');
  const [before, socket, victim] = [await victimState(), await RequestSocket.open(ann), await RequestSocket.open(bob)];
  const accepted = new Set<string>();
  for (const { properties } of asyncapi.components.schemas.ClientEvent!.oneOf!) {
    const [name, schema] = Object.entries(properties!)[0]!;
    for (const room of [...rooms, ownRoom, ownWorkspace]) {
      const fields = sample(asyncapi, schema, { user: bob.id, room, device }) as object;
      if (![bob.id, ...rooms].some((id) => JSON.stringify(fields).includes(id))) continue;
      if (!('id' in fields)) socket.tell(name, fields);
      else if ((await socket.request(name, fields)) === 'ok') accepted.add(name);
    }
  }
  const creations = [{ kind: 'direct' }, { kind: 'group' }, { kind: 'channel', settings: { name: 'new', workspace: ownWorkspace } }];
  for (const fields of creations) expect(await socket.command('create', uuidv7(), { ...fields, members: [bob.id] })).not.toBe('ok');
  expect(await socket.request('subscribe', { name: 'ticket-42' })).toBe('not_found');
  const documents = { document: parameters.document, session: 1, op: { sync: { state_vector: 'AA==' } } };
  for (const [service, data] of Object.entries({ assistant: 'list', calls: 'get', streams: 'list', documents })) {
    expect(await socket.request('rpc', { room: rooms[0], service, data: JSON.stringify(data) }), service).toBe('not_found');
  }

  // Watching succeeds for any id, and reports a stranger as offline.
  expect([...accepted].filter((name) => name !== 'unsubscribe')).toEqual(['watch']);
  await Promise.all([socket.request('ping', {}), victim.request('ping', {})]);
  const presence = JSON.stringify(socket.received.filter((frame) => frame.presence));
  expect(presence).toContain('offline');
  expect(presence).not.toContain('online');
  expect(JSON.stringify(socket.received)).not.toContain(SECRET);
  expect(JSON.stringify(victim.received)).not.toContain(ann.id);
  expect(await victimState()).toEqual(before);
});
