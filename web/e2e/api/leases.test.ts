// Connections end with the authority behind their tokens, on every node. The Rust tests cover the expiry of a JWT's connection.
// @module-tag cluster

import { randomUUID } from 'node:crypto';
import { NIL, ServerClient, type CreatedApiKey, type Ticket } from '@hubbub/sdk';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Group } from '../src/group';
import { call } from '../src/identity/http';
import { until } from '../src/notified';
import { Peer } from './support/peer';

const SECRET = 'a shared secret of more than 32 bytes';
const LEVEL = 6;
let group: Group;
let url: string;
let server: ServerClient;

function createKey(): { id: string; backend: ServerClient } {
  const { key, secret } = JSON.parse(group.command(0, ['--json', 'apikey', 'create'])) as CreatedApiKey;
  return { id: key.id, backend: new ServerClient({ base: url, apiKey: secret, retries: 10 }) };
}

function jwt(sub: string, seconds: number): Promise<string> {
  const claims = { iss: 'shop', sub, exp: Math.floor(Date.now() / 1000) + seconds };
  return new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(SECRET));
}

async function tokenRoom(): Promise<string> {
  const { id: owner } = await server.upsertUser({ external_id: randomUUID() });
  const { id } = await server.ensureRoom({ external_id: randomUUID(), owner });
  await until(() => server.setAccess(id, { viewers: 'token' }));
  return id;
}

async function view(room: string, token: string): Promise<Peer> {
  const peer = await Peer.open(group.urls[1]!, undefined, LEVEL);
  expect(await peer.request('subscribe', { room, token })).toBe('ok');
  return peer;
}

async function hello(node: string, credential: object): Promise<Peer> {
  const peer = await Peer.open(node, undefined, LEVEL);
  peer.send({ hello: { ...credential, device: NIL } });
  return peer;
}

beforeAll(async () => {
  group = await Group.start(2, { HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: SECRET });
  url = group.urls[0]!;
  server = createKey().backend;
});
afterAll(() => group?.stop());

test("revoking a key ends its tokens and their sockets on every node, although another key now serves the user's login", async () => {
  const leaked = createKey();
  const room = await tokenRoom();
  const { id: user } = await server.upsertUser({ external_id: randomUUID() });
  const stolen = await leaked.backend.issueToken(user);
  const lasting = await leaked.backend.issueToken(user, { refresh: true });
  const intruders = await Promise.all(group.urls.map((node) => Peer.open(node, stolen.access, LEVEL)));
  await intruders[0]!.request('rpc', { room: NIL, service: 'resume', data: JSON.stringify({ token: lasting.access }) });
  const resume = JSON.parse(intruders[0]!.all('rpc')[0]!.data) as { token: string };
  intruders.push(await Peer.open(group.urls[1]!, resume.token, LEVEL));
  const byTicket = await hello(url, { ticket: (await call<Ticket>(url, 'POST /v1/auth/ticket', undefined, stolen.access)).ticket });
  await until(() => expect(byTicket.all('ready')).toHaveLength(1));
  const viewer = await view(room, (await leaked.backend.createViewerToken(room)).token);
  const honest = await server.issueToken(user);
  expect(honest.login).toBe(stolen.login);
  const bystander = await Peer.open(group.urls[1]!, honest.access, LEVEL);

  group.command(0, ['apikey', 'revoke', leaked.id]);
  expect(await Promise.all([...intruders, byTicket, viewer].map((peer) => peer.closed))).toEqual([4101, 4101, 4101, 4101, 4000]);
  for (const node of group.urls) {
    expect((await call(node, 'GET /v1/me', undefined, stolen.access)).code).toBe('unauthenticated');
    for (const token of [stolen.access, resume.token]) expect(await (await hello(node, { token })).closed).toBe(4101);
  }
  expect(await bystander.request('ping')).toBe('pong');
});

test("a viewer's connection ends with its token, unless it is renewed with a valid one for the room", async () => {
  const [room, other] = await Promise.all([tokenRoom(), tokenRoom()]);
  const tokenFor = async (id: string, seconds: number): Promise<string> => (await server.createViewerToken(id, { seconds })).token;
  const renewing = await view(room, await tokenFor(room, 10));
  const lapsing = await view(room, await tokenFor(room, 12));
  await until(() => expect(renewing.all('token_expiring')[0]).toMatchObject({ room }));
  expect(await renewing.request('renew', { room, token: await tokenFor(room, 600) })).toBe('ok');
  expect(await lapsing.request('renew', { room, token: await tokenFor(other, 600) })).toBe('unauthenticated');
  expect(await lapsing.request('renew', { token: await tokenFor(room, 600) })).toBe('unauthenticated');

  expect(await lapsing.closed).toBe(4000);
  const { seq } = await server.postSystemMessage(room, { text: 'after the expiry' });
  await until(() => expect(renewing.seqs).toContain(seq));
});

test("only a valid JWT of the same user, or an access token of the same login, renews a user's connection", async () => {
  const [ada, eve] = [randomUUID(), randomUUID()];
  const exchange = async (sub: string, device?: string): Promise<string> =>
    (await call(url, 'POST /v1/auth/exchange', { token: await jwt(sub, 60), device })).access;
  const peer = await Peer.open(group.urls[1]!, await exchange(ada), LEVEL);
  const renew = (token: string): Promise<string> => peer.request('renew', { token });
  expect(await renew(await jwt(ada, 60))).toBe('ok');
  expect(await renew(await exchange(ada))).toBe('ok');

  expect(await renew(await exchange(ada, randomUUID()))).toBe('forbidden');
  expect(await renew(await exchange(eve))).toBe('forbidden');
  expect(await renew(await jwt(eve, 60))).toBe('forbidden');
  expect(await renew(await jwt(randomUUID(), 60))).toBe('forbidden');
  expect(await renew(await jwt(ada, -3_600))).toBeOneOf(['unauthenticated', 'token_expired']);
  expect(await renew('not a token')).toBe('unauthenticated');
  expect(await peer.request('ping')).toBe('pong');
});
