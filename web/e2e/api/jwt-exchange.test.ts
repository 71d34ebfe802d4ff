// Signing in with another system's JWT. Tokens are signed and verified with jose.
// @module-tag quick

import { Client, RequestError, type Devices, type Profile, type ServerInfo } from '@hubbub/sdk';
import { createRemoteJWKSet, jwtVerify, SignJWT, UnsecuredJWT } from 'jose';
import { generateKeyPairSync, randomUUID, type KeyObject } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { call, serve, type Site } from '../src/identity/http';
import { HubbubNode } from '../src/node';

const [SECRET, NEXT_SECRET] = ['the first shared secret of 32+ bytes', 'the second shared secret of 32+ bytes'];
const ecKey = () => generateKeyPairSync('ec', { namedCurve: 'P-256' });
const pairs = { RS256: generateKeyPairSync('rsa', { modulusLength: 2048 }), ES256: ecKey(), EdDSA: generateKeyPairSync('ed25519') };
const pem = Object.values(pairs)
  .map(({ publicKey }) => publicKey.export({ type: 'spki', format: 'pem' }).toString())
  .join('');
const jwk = (key: KeyObject, kid: string) => ({ ...key.export({ format: 'jwk' }), kid });
const jwks = { keys: [{ kty: 'future' }, jwk(pairs.RS256.publicKey, 'one')], requests: 0, up: true };
const now = () => Math.floor(Date.now() / 1000);
let node: HubbubNode, site: Site;

const sign = (claims: object, key: KeyObject | string = SECRET, alg = 'HS256', kid?: string) =>
  new SignJWT({ iss: 'shop', sub: 'default', exp: now() + 600, ...claims })
    .setProtectedHeader({ alg, kid })
    .sign(typeof key === 'string' ? Buffer.from(key) : key);
const exchange = async (token: string | Promise<string>, device?: string) =>
  call(node.url, 'POST /v1/auth/exchange', { token: await token, device });
const me = (access: string) => call<Omit<Profile, 'status'>>(node.url, 'GET /v1/me', undefined, access);
const profile = async (claims: object) => me((await exchange(sign(claims))).access);

beforeAll(async () => {
  site = await serve((_, response) => {
    jwks.requests++;
    response.writeHead(jwks.up ? 200 : 502).end(jwks.up ? JSON.stringify(jwks) : 'Bad Gateway');
  });
  node = await HubbubNode.create([], { HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: SECRET });
  const issuers = [
    `issuer = "shop"\nsecret = "${NEXT_SECRET}"`,
    `issuer = "pem"\naudience = "chat"\npublic_key = """${pem}"""`,
    `issuer = "jwks"\njwks_url = "${site.url}/keys"`,
  ];
  appendFileSync(`${node.directory}/hubbub.toml`, issuers.map((issuer) => `[[jwt.issuers]]\n${issuer}\n`).join(''));
  await node.run();
});
afterAll(async () => {
  site?.close();
  await node?.stop();
});

test('with an issuer, the first sign-up is no administrator until the operator promotes it', async () => {
  expect((await call<ServerInfo>(node.url, 'GET /v1/server')).setup_required).toBe(false);
  const first = await new Api(node.url).person('First');
  expect((await me(first.access)).admin).toBe(false);
  node.command(['user', 'promote', first.name]);
  expect((await me(first.access)).admin).toBe(true);
});

test('any subject names one stable user', async () => {
  const subjects = [randomUUID(), 'ann@example.org', 'Ann@example.org', 'auth0|123', '用户', 'x', 42, 'y'.repeat(512)];
  const users = await Promise.all(subjects.map((sub) => profile({ sub })));
  expect(new Set(users.map((user) => user.id)).size).toBe(subjects.length);
  for (const [index, sub] of subjects.entries())
    expect(await profile({ sub: String(sub) })).toMatchObject({ id: users[index]!.id, admin: false });
  expect(users[1]!.name).toMatch(/^[0-9a-v]{8}$/);
});

test('a matching name or subject never selects an existing account', async () => {
  const local = await new Api(node.url).person('Local');
  const namesake = await profile({ sub: local.name, preferred_username: local.name });
  const elsewhere = await exchange(sign({ iss: 'pem', aud: 'chat', sub: local.name }, pairs.EdDSA.privateKey, 'EdDSA'));
  expect([namesake.http, elsewhere.http]).toEqual([200, 200]);
  expect(new Set([local.id, namesake.id, elsewhere.user]).size).toBe(3);
});

test('names are adapted, and the display name follows the issuer', async () => {
  expect(await profile({ sub: 'id|1', name: 'Zoë \u202eMüller' })).toMatchObject({ name: 'zoe.muller', display: 'Zoë Müller' });
  expect(await profile({ sub: 'id|1', name: '名'.repeat(100) })).toMatchObject({ name: 'zoe.muller', display: '名'.repeat(80) });
  expect(await profile({ sub: 'id|2', preferred_username: 'kim@corp.example', name: null })).toMatchObject({ name: 'kim', display: 'kim' });
});

test('parallel exchanges create one user and one login, and sign out no other device', async () => {
  const token = await sign({ sub: 'parallel' });
  const replies = await Promise.all(Array.from({ length: 60 }, () => exchange(token)));
  expect(new Set(replies.map(({ http, user, login }) => `${http} ${user} ${login}`)).size).toBe(1);
  expect(replies[0]).not.toHaveProperty('refresh');
  const phone = await exchange(token, randomUUID());
  expect((await call<Devices>(node.url, 'GET /v1/devices', undefined, phone.access)).devices).toHaveLength(2);
});

test('public keys of each family and a second secret are accepted', async () => {
  for (const [alg, { privateKey }] of Object.entries(pairs))
    expect((await exchange(sign({ iss: 'pem', aud: ['other', 'chat'] }, privateKey, alg))).http, alg).toBe(200);
  expect(await exchange(sign({}, NEXT_SECRET, 'HS512'))).toMatchObject({ http: 200, user: (await exchange(sign({}))).user });
});

test('a bad token is refused with its reason', async () => {
  const cases: [string | Promise<string>, string][] = [
    ['nonsense', 'expected a JWT'],
    [new UnsecuredJWT({ iss: 'shop', sub: 'a', exp: now() + 600 }).encode(), 'supported algorithm'],
    [sign({}, 'x'.repeat(32)), 'signature'],
    [sign({ iss: 'pem', aud: 'chat' }, pem), 'signature'],
    [sign({ iss: 'unknown' }), '`iss`'],
    [sign({ aud: 'billing' }), '`aud`'],
    [sign({ iss: 'pem' }, pairs.ES256.privateKey, 'ES256'), '`aud`'],
    [sign({ exp: undefined }), '`exp`'],
    [sign({ exp: String(now() + 600) }), '`exp`'],
    [sign({ exp: now() - 120 }), 'expired'],
    [sign({ nbf: now() + 500 }), '`nbf`'],
    [sign({ sub: '' }), '`sub`'],
  ];
  for (const [token, reason] of cases) expect(await exchange(token)).toMatchObject({ http: 401, detail: expect.stringContaining(reason) });
  expect((await exchange(sign({ sub: 'y'.repeat(513) }))).http).toBe(400);
  expect((await me(await sign({}))).http).toBe(401);
});

test('a key set is cached, follows a rotation, and outlasts an outage', async () => {
  const next = ecKey();
  const old = await sign({ iss: 'jwks' }, pairs.RS256.privateKey, 'RS256', 'one');
  const rotated = await sign({ iss: 'jwks' }, next.privateKey, 'ES256', 'two');
  for (let round = 0; round < 3; round++) expect((await exchange(old)).http).toBe(200);
  expect(jwks.requests).toBe(1);
  jwks.keys = [jwk(next.publicKey, 'two')];
  expect((await exchange(rotated)).http).toBe(200);
  expect((await exchange(old)).http).toBe(401);
  jwks.up = false;
  expect((await exchange(old)).code).toBe('unavailable');
  expect((await exchange(rotated)).http).toBe(200);
});

test('the published keys verify access tokens across a rotation', async () => {
  const before = await exchange(sign({}));
  node.command(['keys', 'rotate']);
  const keys = createRemoteJWKSet(new URL(`${node.url}/.well-known/jwks.json`));
  for (const { access } of [before, await exchange(sign({}))])
    expect((await jwtVerify(access, keys, { issuer: 'hubbub', audience: 'hubbub' })).payload.sub).toBe(before.user);
});

test('the importer does not post as an external user, and a disabled one cannot sign in', async () => {
  const { access } = await exchange(sign({ sub: 'walter' }));
  const file = node.file('history.jsonl', JSON.stringify({ ts: '2024-03-01T10:00:00', user: 'walter', text: 'old' }));
  node.command(['import', file, '--room', 'archive']);
  expect(await call(node.url, 'GET /v1/rooms', undefined, access)).toMatchObject({ rooms: [] });
  node.command(['user', 'disable', 'walter']);
  expect((await me(access)).code).toBe('login_revoked');
  expect((await exchange(sign({ sub: 'walter' }))).code).toBe('forbidden');
});

test('the SDK connects with getToken, retries its failures, and refuses a change of user', async () => {
  let [calls, sub] = [0, 'sdk'];
  const client = new Client({
    base: `${node.url}/`,
    getToken: () => (++calls === 1 ? Promise.reject(new Error('backend down')) : sign({ sub })),
  });
  onTestFinished(() => client.connection.stop());
  client.connection.start();
  await eventually(() => client.connection.state).toBe('open');
  expect([(await client.rest.me()).name, calls]).toEqual(['sdk', 2]);
  const direct = new Client({ base: node.url, getToken: () => client.auth.access() });
  expect((await direct.rest.me()).name).toBe('sdk');
  sub = 'another';
  await expect(client.auth.refresh()).rejects.toThrow(RequestError);
});

test('printed configuration hides all secrets, and a short one is refused', () => {
  for (const flags of [[], ['--json']]) expect(node.command([...flags, 'config', 'print'])).not.toContain('shared secret');
  node.env.HUBBUB_JWT_SECRET = 'short';
  expect(() => node.command(['config', 'check'])).toThrow('jwt.secret: must have at least 32 bytes');
});
