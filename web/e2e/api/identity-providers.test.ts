// The recipes of docs/operate/identity-providers.md, all on one node, each against a stand-in for its provider.

import { Client, SecurityApi, type OidcFlow, type OidcGrant, type Tokens } from '@hubbub/sdk';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { checkServices, logOf, readinessOf } from '../src/diagnostics';
import { call, type Reply } from '../src/identity/http';
import { CLIENT_SECRET, jwk, KEYS, recipe, StandIn, type Claims, type Quirks, type Visit } from '../src/identity/stand-in';
import { HubbubNode } from '../src/node';
import { needs } from '../src/tools';

const REDIRECT = 'https://chat.example.test/oidc';
const PERSONAL_TENANT = '9188040d-6c67-4c5b-b112-36a304b66dad';
const DOMAIN_RULE = 'allowed_domains = ["example.org"]';
const email = 'ada@example.org';
let node: HubbubNode;

function certificate(): string {
  const key = node.file('key.pem', KEYS.RS256.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
  return execFileSync('openssl', ['req', '-x509', '-subj', '/CN=securetoken', '-key', key], { encoding: 'utf8' });
}
const javaModulus = Buffer.concat([Buffer.of(0), Buffer.from(jwk('RS256').n!, 'base64url')]).toString('base64');
const entraQuirks: Quirks = {
  kind: 'entra',
  keySet: (issuer) => ({ keys: [{ ...jwk('RS256'), issuer }] }),
  wrongSecret: [401, { error: 'invalid_client', error_description: 'AADSTS7000215: Invalid client secret.\r\nTrace ID: 1' }],
};
const commonTable = recipe('Several Entra tenants').replace('Partners', 'Common').replace('organizations', 'common');

const sso = {
  Google: new StandIn(recipe('Google'), { kind: 'google' }),
  Microsoft: new StandIn(recipe('Microsoft Entra ID'), entraQuirks),
  Partners: new StandIn(recipe('Several Entra tenants'), entraQuirks),
  Common: new StandIn(commonTable.replace(/required_claims.*/, `${DOMAIN_RULE}\nrequired_claims = ["groups!=blocked"]`), entraQuirks),
  Okta: new StandIn(recipe('Okta')),
  Auth0: new StandIn(recipe('Auth0'), { secretInBodyOnly: true, wrongSecret: [401, { error: 'access_denied' }] }),
  Keycloak: new StandIn(recipe('Keycloak')),
  authentik: new StandIn(recipe('authentik'), { alg: 'HS256', keySet: () => ({}), wrongSecret: [400, { error: 'invalid_client' }] }),
  Cognito: new StandIn(recipe('Amazon Cognito'), { wrongSecret: [400, { error: 'invalid_client' }] }),
  GitHub: new StandIn(recipe('GitHub'), {
    kind: 'github',
    secretInBodyOnly: true,
    wrongSecret: [200, { error: 'incorrect_client_credentials' }],
    wrongCode: [200, { error: 'bad_verification_code' }],
  }),
  Other: new StandIn(
    recipe('Keycloak')
      .replace('Keycloak', 'Other')
      .replace(/allowed_groups.*/, `${DOMAIN_RULE}\ntrust_email = true`),
    {
      redirectsDiscovery: true,
      keySet: () => ({ keys: [{ ...jwk('RS256'), n: javaModulus }] }),
    },
  ),
};
const jwt = {
  auth0: new StandIn(recipe('Auth0 access tokens')),
  cognito: new StandIn(recipe('Cognito access tokens')),
  firebase: new StandIn(recipe('Firebase Authentication'), { keySet: () => ({ current: certificate() }) }),
  supabase: new StandIn(recipe('Supabase'), {
    alg: 'ES256',
    keySet: () => ({ keys: [{ ...jwk('ES256'), key_ops: ['verify'], ext: true }] }),
  }),
};
const standIns = [...Object.values(sso), ...Object.values(jwt)];
const config = (secret: string) => standIns.map((each) => each.config(node.file(`${secret.length}.secret`, `${secret}\n`))).join('');

const start = (at: StandIn) => new Client({ base: node.url }).auth.startOidc(REDIRECT, false, at.issuer);
const grant = (at: StandIn, { url, verifier }: OidcFlow, visit: Visit): OidcGrant => ({
  code: at.authorize(url, visit),
  verifier,
  redirect_uri: REDIRECT,
});
const finish = (granted: OidcGrant) => call(node.url, 'POST /v1/auth/oidc/finish', { grant: granted, device: randomUUID() });
const signIn = async (at: StandIn, claims: Claims, more?: Partial<Visit>) =>
  finish(grant(at, await start(at), { claims: { sub: randomUUID(), ...claims }, ...more }));
const exchange = async (at: StandIn, claims: Claims) => call(node.url, 'POST /v1/auth/exchange', { token: await at.sign(claims) });

async function account(attempt: Promise<Reply<Tokens>>) {
  const { http, detail, access, user } = await attempt;
  expect(http, detail).toBe(200);
  const client = new Client({ base: node.url, getToken: () => access });
  const [{ name, display }, { verified }] = await Promise.all([client.rest.me(), client.auth.ask<{ verified?: string }>('/v1/email')]);
  return { user, access, name, display, email: verified ?? null, security: new SecurityApi(client.auth.ask) };
}

/** The reason must reach the log, and not the user. */
async function refused(attempt: Promise<Reply<Tokens>>, reason: string, code = 'forbidden') {
  const logged = logOf(node).length;
  expect(await attempt).toMatchObject({ code, detail: expect.not.stringContaining(reason) });
  await eventually(() => logOf(node).slice(logged)).toContain(reason);
}

beforeAll(async () => {
  await Promise.all(standIns.map((each) => each.start()));
  node = await HubbubNode.create([], { HUBBUB_AUTH_LINKING_ISSUERS: sso.Keycloak.issuer });
  appendFileSync(`${node.directory}/hubbub.toml`, config(CLIENT_SECRET));
  await node.run();
});
afterAll(async () => {
  for (const each of standIns) each.close();
  await node?.stop();
});

test('Google admits Workspace users, and no personal account with a company address', async () => {
  const claims = { sub: '1076915035', azp: 'CLIENT_ID', name: 'Ada Google', email, email_verified: true, hd: 'example.org' };
  expect(await account(signIn(sso.Google, claims))).toMatchObject({ name: 'ada.google', display: 'Ada Google', email });
  await refused(signIn(sso.Google, { ...claims, hd: undefined }), 'personal Google account');
  await refused(signIn(sso.Google, { ...claims, hd: 'other.test' }), 'Workspace domain');
  await refused(signIn(sso.Google, { ...claims, email_verified: false }), 'needs a verified address');
});

test('Google may omit the scheme of its issuer', async () => {
  const claims = { sub: '2076915035', email, email_verified: true, hd: 'example.org' };
  const { user } = await account(signIn(sso.Google, claims));
  expect(await signIn(sso.Google, { ...claims, iss: new URL(sso.Google.issuer).host })).toMatchObject({ user });
});

test('Entra admits members without email_verified, and guests only with a verified domain', async () => {
  const member = { tid: 'TENANT_ID', name: 'Ada Entra', preferred_username: 'aentra@example.org', roles: ['Chat.User'] };
  expect(await account(signIn(sso.Microsoft, member))).toMatchObject({ name: 'aentra', email: null });
  expect(await account(signIn(sso.Microsoft, { ...member, email }))).toMatchObject({ email });
  await refused(signIn(sso.Microsoft, { ...member, roles: undefined }), 'no `roles` claim');
  const guest = { ...member, email, idp: 'live.com' };
  await refused(signIn(sso.Microsoft, guest), 'xms_edov');
  expect(await account(signIn(sso.Microsoft, { ...guest, xms_edov: true }))).toMatchObject({ email });
});

test('multi-tenant Entra admits the listed tenants and keeps their subjects apart', async () => {
  const own = await account(signIn(sso.Partners, { sub: 'same', tid: 'TENANT_ID', email, xms_edov: true }));
  const partner = await account(signIn(sso.Partners, { sub: 'same', tid: 'PARTNER_TENANT_ID', email }));
  expect([own.email, partner.email, own.user === partner.user]).toEqual([email, null, false]);
  await refused(signIn(sso.Partners, { tid: 'stranger' }), '`tid` does not satisfy');
  const iss = sso.Partners.issuer.replace('organizations', 'stranger');
  await refused(signIn(sso.Partners, { tid: 'TENANT_ID', iss }), '`iss`', 'unavailable');
  await account(signIn(sso.Partners, { tid: 'TENANT_ID' }));
});

test.each([
  ['an unverified domain', { xms_edov: undefined, preferred_username: email }],
  ['a personal account', { tid: PERSONAL_TENANT }],
  ['a guest of another tenant', { tid: 'stranger', idp: 'live.com' }],
  ['an excluded group', { groups: ['staff', 'blocked'] }],
  ['a user with too many groups to exclude one', { _claim_names: { groups: 'src1' } }],
])("rules on Entra's common endpoint refuse %s", async (_, change) => {
  const member = { tid: 'TENANT_ID', email, xms_edov: true };
  await account(signIn(sso.Common, member));
  await refused(signIn(sso.Common, { ...member, ...change }), 'not admitted');
});

test("Okta's groups and verified flag come from UserInfo, for the same subject and address only", async () => {
  const [claims, userInfo] = [
    { preferred_username: 'aokta@example.org', email },
    { email, email_verified: true, groups: ['Everyone', 'staff'] },
  ];
  const withInfo = (change: Claims) => signIn(sso.Okta, claims, { userInfo: { ...userInfo, ...change } });
  expect(new URL((await start(sso.Okta)).url).searchParams.get('scope')).toBe('openid profile email groups');
  expect(await account(withInfo({}))).toMatchObject({ name: 'aokta', email });
  expect(await account(withInfo({ email: 'other@example.org' }))).toMatchObject({ email: null });
  await refused(withInfo({ groups: ['Everyone'] }), 'none of allowed_groups');
  await refused(withInfo({ sub: 'another' }), 'no `groups` claim');
});

test('Auth0 takes the secret in the body only, and has namespaced claims', async () => {
  const claims = { sub: 'auth0|5f7c', nickname: 'azero', email, email_verified: false };
  expect(await account(signIn(sso.Auth0, { ...claims, 'https://example.org/roles': ['staff'] }))).toMatchObject({
    name: 'azero',
    email: null,
  });
  await refused(signIn(sso.Auth0, { ...claims, groups: ['staff'] }), 'sent no');
  const access = { sub: 'auth0|6a8d', aud: ['API_IDENTIFIER', `${jwt.auth0.issuer}userinfo`], 'https://example.org/name': 'Ada Zero' };
  expect(await account(exchange(jwt.auth0, access))).toMatchObject({ name: 'ada.zero', display: 'Ada Zero' });
});

test('authentik signs with the client secret, and its unverified address can be trusted', async () => {
  const claims = { preferred_username: 'atik', name: 'Ada Tik', email, email_verified: false, groups: ['staff'] };
  expect(await account(signIn(sso.authentik, claims))).toMatchObject({ name: 'atik', email });
});

test('discovery may redirect, a modulus may have a leading zero and padding, and trust_email satisfies allowed_domains', async () => {
  await account(signIn(sso.Other, { email, email_verified: false }));
  await refused(signIn(sso.Other, { email: 'ada@sub.example.org' }), 'not in allowed_domains');
});

test("Cognito's names and groups are read, and its access tokens are tied to one client", async () => {
  const sub = randomUUID();
  const claims = { sub, 'cognito:username': sub, 'cognito:groups': ['staff'], given_name: 'Ada', family_name: 'Pool', email };
  const created = await account(signIn(sso.Cognito, claims, { userInfo: { username: sub, email, email_verified: 'true' } }));
  expect(created).toMatchObject({ name: 'ada.pool', display: 'Ada Pool', email });
  const access = { token_use: 'access', client_id: 'CLIENT_ID', username: 'apool' };
  expect(await account(exchange(jwt.cognito, access))).toMatchObject({ name: 'apool' });
  expect((await exchange(jwt.cognito, { ...access, client_id: 'another' })).code).toBe('forbidden');
});

test("Firebase's certificates verify its tokens, and anonymous users are refused", async () => {
  needs('openssl');
  const claims = { aud: 'PROJECT_ID', sub: 'kX3v9Qm2', email: 'afire@example.org', email_verified: true };
  const via = (provider: string) => exchange(jwt.firebase, { ...claims, firebase: { identities: {}, sign_in_provider: provider } });
  expect((await via('anonymous')).code).toBe('forbidden');
  expect(await account(via('password'))).toMatchObject({ name: 'afire', email: claims.email });
});

test("Supabase's editable metadata names a new account only, and anonymous users are refused", async () => {
  const claims = { aud: 'authenticated', sub: randomUUID(), email, is_anonymous: false };
  for (const name of ['Ada Base', 'Renamed']) {
    const attempt = exchange(jwt.supabase, { ...claims, user_metadata: { full_name: name, email_verified: true } });
    expect(await account(attempt)).toMatchObject({ name: 'ada.base', display: 'Ada Base', email: null });
  }
  expect((await exchange(jwt.supabase, { ...claims, is_anonymous: true })).code).toBe('forbidden');
});

test('GitHub identifies users by number, and admits organisations and teams', async () => {
  const member = {
    '/user': { id: 1, login: 'octoada', name: null, email: 'public@example.org' },
    '/user/emails': [
      { email: 'new@example.org', primary: true, verified: false },
      { email, primary: false, verified: true },
    ],
    '/user/orgs': [...Array.from({ length: 100 }, (_, index) => ({ login: `org-${index}` })), { login: 'Example-Org' }],
  };
  const created = await account(signIn(sso.GitHub, member));
  expect(created).toMatchObject({ name: 'octoada', email });
  expect((await signIn(sso.GitHub, { ...member, '/user': { id: 1, login: 'renamed' } })).user).toBe(created.user);
  const inTeam = (login: string) =>
    signIn(sso.GitHub, { '/user': { id: 2, login: 'octoada' }, '/user/teams': [{ slug: 'support', organization: { login } }] });
  expect((await account(inTeam('partner-org'))).user).not.toBe(created.user);
  await refused(inTeam('stranger'), 'none of allowed_groups');
});

test('providers are listed in order, and only the owner links a second one to an account', async () => {
  const providers = Object.entries(sso).map(([name, { issuer }]) => ({ name, issuer }));
  expect(await call(node.url, 'GET /v1/auth/providers')).toMatchObject({ providers });
  const claims = { sub: 'shared', email, email_verified: true, groups: ['staff'] };
  const { user, access, security } = await account(signIn(sso.Keycloak, claims));
  expect((await account(signIn(sso.Okta, claims))).user).not.toBe(user);

  const visit = { claims: { '/user': { id: 3, login: 'linked' }, '/user/orgs': [{ login: 'example-org' }] } };
  const forSignIn = grant(sso.GitHub, await start(sso.GitHub), visit);
  expect((await call(node.url, 'POST /v1/me/oidc/finish', forSignIn, access)).code).toBe('unauthenticated');
  await security.finishOidcLink(grant(sso.GitHub, await security.startOidcLink(REDIRECT, {}, sso.GitHub.issuer), visit));
  expect((await finish(forSignIn)).user).toBe(user);
  await security.unlinkOidc({}, sso.Keycloak.issuer);
  await expect(security.unlinkOidc({}, sso.GitHub.issuer)).rejects.toThrow('no other way to sign in');
});

test('a fault in the set-up is logged without secrets, and reported until a sign-in succeeds', async () => {
  const member = { tid: 'TENANT_ID', email, roles: ['Chat.User'] };
  const answer = (at: StandIn, error: string, description: string) =>
    signIn(at, member, { refusal: [400, { error, error_description: description }] });
  await refused(answer(sso.Microsoft, 'invalid_grant', 'AADSTS70008: expired'), 'AADSTS70008', 'unauthenticated');
  await refused(signIn(sso.Microsoft, { ...member, aud: 'another' }), '`aud` does not match', 'unavailable');
  await refused(signIn(sso.Microsoft, { ...member, nbf: Math.floor(Date.now() / 1000) + 120 }), "this node's clock", 'unavailable');
  await refused(answer(sso.Microsoft, 'invalid_request', `AADSTS9002327: ${CLIENT_SECRET} of ${email}`), 'AADSTS9002327', 'unavailable');
  expect(await readinessOf(node)).toContain('AADSTS9002327');
  await account(signIn(sso.Microsoft, member));
  expect(await readinessOf(node)).not.toContain('sign_in');
  await refused(answer(sso.Google, 'invalid_request', 'client_secret is missing.'), 'client_secret is missing', 'unavailable');
  expect(logOf(node)).not.toMatch(/canary-q7x|@example\.org/);
});

test('config check --connect accepts every recipe, and says what to change', async () => {
  needs('openssl');
  const check = (tables: string) => checkServices({ HUBBUB_CONFIG: node.file('check.toml', tables) });
  expect(Object.values(await check(config(CLIENT_SECRET)))).toEqual(standIns.map(() => 'ok'));
  const wrong = config('canary-q7x-wrong')
    .replace(sso.Okta.issuer, `${sso.Okta.issuer}/oauth2`)
    .replace(`${jwt.supabase.issuer}/.well-known/jwks.json`, `${sso.authentik.issuer}jwks/`)
    .replace('/x509/', '/');
  expect(await check(wrong)).toMatchObject({
    'sign-in (Microsoft)': expect.stringMatching(/AADSTS7000215.*check client_id and client_secret/),
    'sign-in (Auth0)': expect.stringMatching(/access_denied.*client_secret/),
    'sign-in (GitHub)': expect.stringMatching(/incorrect_client_credentials.*client_secret/),
    'sign-in (Okta)': expect.stringContaining(`calls itself ${sso.Okta.issuer};`),
    [`token keys (${jwt.supabase.issuer})`]: expect.stringContaining('set `secret` instead'),
    [`token keys (${jwt.firebase.issuer})`]: expect.stringContaining('HTTP 404'),
  });
});
