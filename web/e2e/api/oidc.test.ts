// Single sign-on against oidc-provider.
// @module-tag quick

import { Client, SecurityApi, type OidcFlow, type OidcGrant, type ServerInfo } from '@hubbub/sdk';
import { SignJWT } from 'jose';
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Group } from '../src/group';
import { call, logIn } from '../src/identity/http';
import { authorize, startProvider } from '../src/identity/provider';
import { HubbubNode } from '../src/node';

const REDIRECT = 'https://app.example.test/oidc';
let provider: Awaited<ReturnType<typeof startProvider>>, node: HubbubNode;

async function grantFor(address: string, started?: OidcFlow): Promise<OidcGrant> {
  const flow = started ?? (await new Client({ base: node.url }).auth.startOidc(REDIRECT));
  const query = await authorize(flow.url, address);
  expect(query.get('state')).toBe(flow.state);
  return { code: query.get('code')!, verifier: flow.verifier, redirect_uri: REDIRECT };
}
const finish = (grant: OidcGrant, url = node.url) => call(url, 'POST /v1/auth/oidc/finish', { grant, device: randomUUID() });
const signIn = async (address: string) => finish(await grantFor(address));

beforeAll(async () => {
  provider = await startProvider(() => [REDIRECT]);
  node = await HubbubNode.start([], { ...provider.env, HUBBUB_OIDC_ALLOWED_DOMAINS: 'acme.test' });
});
afterAll(async () => {
  provider?.close();
  await node?.stop();
});

test('the first sign-in creates an account from the profile, and later ones find it', async () => {
  const client = new Client({ base: node.url });
  const { user } = await client.auth.finishOidc(await grantFor('ada@acme.test'));
  await client.auth.refresh();
  expect(await client.rest.me()).toMatchObject({ name: 'ada', display: 'Dr ada', admin: false });
  expect((await signIn('ada@acme.test')).user).toBe(user);
  const security = new SecurityApi(client.auth.ask);
  expect(await security.status()).toMatchObject({
    password: false,
    recent_sign_in: true,
    identities: [{ issuer: provider.url, subject: 'ada@acme.test' }],
  });
  await expect(security.unlinkOidc({})).rejects.toThrow('no other way to sign in');
  await expect(security.beginTotp({})).rejects.toMatchObject({ code: 'forbidden' });
});

test('an account without a password can sign in a sync client', async () => {
  const client = new Client({ base: node.url });
  const { user } = await client.auth.finishOidc(await grantFor('sync@acme.test'));
  const { refresh } = await client.auth.ask<{ refresh: string }>('/v1/me/device-tokens', { method: 'POST', body: {} });
  expect(await call(node.url, 'POST /v1/auth/refresh', { refresh })).toMatchObject({ http: 200, user });
});

test('a code works once, and only with its verifier', async () => {
  const [grant, other] = [await grantFor('ada@acme.test'), await grantFor('ada@acme.test')];
  expect((await finish({ ...other, verifier: grant.verifier })).http).toBe(401);
  expect([(await finish(grant)).http, (await finish(grant)).http]).toEqual([200, 401]);
});

test('only verified addresses in an allowed domain are admitted', async () => {
  for (const address of ['unverified@acme.test', 'eve@notacme.test']) expect((await signIn(address)).code).toBe('forbidden');
});

test('an account is linked only by its owner, never by name or address', async () => {
  const bob = await new Api(node.url).person('Bob');
  const namesake = await signIn(`${bob.name}@acme.test`);
  expect([namesake.http, namesake.user === bob.id]).toEqual([200, false]);

  const security = new SecurityApi(new Client({ base: node.url, getToken: () => bob.access }).auth.ask);
  const proof = { password: bob.password };
  const link = async (address: string) => security.finishOidcLink(await grantFor(address, await security.startOidcLink(REDIRECT, proof)));
  await expect(security.startOidcLink(REDIRECT, {})).rejects.toMatchObject({ code: 'reauthentication_required' });
  expect((await call(node.url, 'POST /v1/me/oidc/finish', await grantFor('robert@acme.test'), bob.access)).detail).toContain('`nonce`');
  await expect(link(`${bob.name}@acme.test`)).rejects.toThrow('another account');
  expect((await signIn(`${bob.name}@acme.test`)).user).toBe(namesake.user);
  await link('robert@acme.test');
  expect((await signIn('robert@acme.test')).user).toBe(bob.id);
  await security.unlinkOidc(proof);
  expect((await security.status()).identities).toEqual([]);
  expect((await signIn('robert@acme.test')).user).not.toBe(bob.id);
});

test('any node finishes a flow, and nodes agree on a new user', { tags: 'cluster' }, async () => {
  const secret = 's'.repeat(32);
  const cluster = await Group.start(2, { ...provider.env, HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: secret });
  onTestFinished(() => cluster.stop());
  const flow = await new Client({ base: cluster.urls[0]! }).auth.startOidc(REDIRECT);
  expect((await finish(await grantFor('ada@acme.test', flow), cluster.urls[1])).http).toBe(200);
  for (const sub of ['one', 'two', 'three']) {
    const token = await new SignJWT({ iss: 'shop', sub })
      .setExpirationTime('10m')
      .setProtectedHeader({ alg: 'HS256' })
      .sign(Buffer.from(secret));
    const [first, second] = await Promise.all(cluster.urls.map((base) => new Client({ base, getToken: () => token }).rest.me()));
    expect(second).toMatchObject({ id: first!.id, name: sub });
  }
});

test('single sign-on can be the only way in, for known users and a public client', async () => {
  const [carl, known] = [await new Api(node.url).person('Carl'), await signIn('known@acme.test')];
  await node.kill();
  Object.assign(node.env, {
    HUBBUB_OIDC_ONLY: 'true',
    HUBBUB_OIDC_CREATE_USERS: 'false',
    HUBBUB_OIDC_CLIENT_ID: 'public',
    HUBBUB_OIDC_CLIENT_SECRET: '',
  });
  await node.run();
  expect((await call<ServerInfo>(node.url, 'GET /v1/server')).sso).toMatchObject({ name: 'Acme ID', only: true });
  expect((await logIn(node.url, carl)).code).toBe('forbidden');
  await expect(new Api(node.url).person('Dora')).rejects.toThrow('use single sign-on');
  expect(await signIn('known@acme.test')).toMatchObject({ http: 200, user: known.user });
  expect((await signIn('new@acme.test')).code).toBe('forbidden');
});

test('a provider outage fails new sign-ins only', async () => {
  const [{ refresh }, grant] = [await signIn('known@acme.test'), await grantFor('known@acme.test')];
  provider.close();
  expect(await finish(grant)).toMatchObject({ code: 'unavailable', detail: expect.stringContaining('identity provider') });
  expect((await call(node.url, 'POST /v1/auth/refresh', { refresh })).http).toBe(200);
});
