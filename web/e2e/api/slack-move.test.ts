// A company that signs in only through its identity provider moves from Slack, and the other ways to claim an imported account.

import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Client,
  messageOf,
  PublicApi,
  type AuditEntry,
  type OidcGrant,
  type Page,
  type SearchHit,
  type SearchResults,
  type Tokens,
} from '@hubbub/sdk';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { runCommand } from '../src/command';
import { zip } from '../src/exports';
import { Group } from '../src/group';
import { call, type Reply } from '../src/identity/http';
import { authorize, startProvider } from '../src/identity/provider';
import { slackTime } from '../src/importer';
import { until } from '../src/notified';
import { Mailbox } from './support/mailbox';

const REDIRECT = 'https://chat.acme.test/oidc';
const OLD_MESSAGE = 'I ran `git push -f` on v2.14.3';
let provider: Awaited<ReturnType<typeof startProvider>>;

beforeAll(async () => {
  provider = await startProvider(() => [REDIRECT]);
});
afterAll(() => provider?.close());

/** Writes an export whose first user posted `OLD_MESSAGE` in a private channel. Returns its path. */
function writeExport(directory: string, names: string[]): string {
  const users = names.map((name, index) => ({ id: `U${index}`, team_id: 'T1', name, profile: { email: `${name}@acme.test` } }));
  const path = join(directory, 'slack.zip');
  const entries = {
    'users.json': users,
    'channels.json': [{ id: 'C1', name: 'general', members: users.map(({ id }) => id) }],
    'groups.json': [{ id: 'G1', name: 'ops', members: ['U0'] }],
    'ops/2024-03-01.json': [{ ts: slackTime(0), user: 'U0', text: OLD_MESSAGE }],
  };
  writeFileSync(path, zip(entries));
  return path;
}

async function grantFor(url: string, address: string): Promise<OidcGrant> {
  const flow = await new Client({ base: url }).auth.startOidc(REDIRECT);
  return { code: (await authorize(flow.url, address)).get('code')!, verifier: flow.verifier, redirect_uri: REDIRECT };
}

const signIn = async (url: string, address: string): Promise<Reply<Tokens>> =>
  call(url, 'POST /v1/auth/oidc/finish', { grant: await grantFor(url, address), device: randomUUID() });
const claim = (url: string, code: string, proof: object): Promise<Reply<Tokens>> =>
  call(url, 'POST /v1/auth/claim', { code, ...proof, device: randomUUID() });
const nameOf = async (url: string, { access }: Tokens): Promise<string> =>
  (await call<{ name: string }>(url, 'GET /v1/me', undefined, access)).name;
const codeOf = (links: string, name: string): string => new RegExp(`^${name}\\s.*reset#(\\S+)`, 'm').exec(links)![1]!;

async function claimsIn({ node, admin }: Backend): Promise<AuditEntry[]> {
  const route = 'GET /v1/moderation/server/audit?action=claimAccount';
  return (await call<{ entries: AuditEntry[] }>(node.url, route, undefined, admin.access)).entries;
}

test('the whole move: import, invitations through a throttling relay, single sign-on, search and an alert', async () => {
  const relay = await Mailbox.start();
  onTestFinished(() => relay.stop());
  relay.connectionsMax = 3;
  const backend = await Backend.start({ ...relay.env, ...provider.env, HUBBUB_OIDC_ONLY: 'true', HUBBUB_AUTH_SIGNUP: 'closed' });
  onTestFinished(() => backend.stop());
  const { node, server } = backend;
  const names = ['ann', ...range(1, 15).map((number) => `colleague${number}`)];
  node.command(['import', writeExport(node.directory, names), '--owner', 'alex']);

  const report = await runCommand(node, ['import', '--invite', 'mail']);
  expect(report.match(/\tsent$/gm)).toHaveLength(names.length);
  const codes = names.map((name) => relay.code(`${name}@acme.test`, 'reset'));
  expect(new Set(codes.filter(Boolean)).size).toBe(names.length);

  // The link is the proof, so Ann's address at the provider may differ from the one in Slack.
  const { auth, rest } = new Client({ base: node.url });
  expect(await new PublicApi(node.url).previewClaim(codes[0]!)).toMatchObject({ name: 'ann' });
  const { user } = await auth.finishOidc(await grantFor(node.url, 'a.lee@acme.test'), codes[0]);
  expect(await rest.me()).toMatchObject({ name: 'ann' });
  expect(await auth.ask('/v1/email')).toEqual({ verified: 'ann@acme.test' });
  expect((await signIn(node.url, 'a.lee@acme.test')).user).toBe(user);
  expect(await claimsIn(backend)).toMatchObject([{ actor: { user }, targets: { proof: 'link', issuer: provider.url } }]);

  const find = async (q: string): Promise<SearchHit[]> => (await auth.ask<SearchResults>('/v1/search', { query: { q } })).messages;
  await until(async () => expect(await find('git push -f')).toHaveLength(1));
  const found = await find('2.14.3');
  expect(found).toHaveLength(1);

  const { room } = found[0]!.message;
  const hook = await server.bots.createIncomingWebhook((await server.bots.create({ name: 'zabbix' })).id, room);
  const headers = { 'content-type': 'application/json' };
  const alert = await fetch(node.url + hook.path, { method: 'POST', headers, body: JSON.stringify({ text: 'Disk full\non db1' }) });
  expect(alert.status).toBe(200);
  const { events } = await auth.ask<Page>(`/v1/rooms/${room}/messages`);
  expect(events.flatMap((event) => messageOf(event)?.text ?? [])).toEqual([OLD_MESSAGE, 'Disk full\non db1']);
});

test('only a verified address at a listed provider claims an account without a link', async () => {
  const backend = await Backend.start({ ...provider.env, HUBBUB_AUTH_SIGNUP: 'closed' });
  onTestFinished(() => backend.stop());
  const { node } = backend;
  node.command(['import', writeExport(node.directory, ['ann', 'bob', 'unverified'])]);
  const early = await signIn(node.url, 'bob@acme.test');
  expect(await nameOf(node.url, early)).toMatch(/^bob-/);

  await node.kill();
  node.env.HUBBUB_AUTH_CLAIMING_ISSUERS = provider.url;
  await node.run();
  const ann = await signIn(node.url, 'Ann@ACME.test');
  expect(await nameOf(node.url, ann)).toBe('ann');
  expect(await nameOf(node.url, await signIn(node.url, 'ann@acme.test'))).toMatch(/^ann-/);
  expect(await nameOf(node.url, await signIn(node.url, 'unverified@acme.test'))).toMatch(/^unverified-/);
  expect((await signIn(node.url, 'bob@acme.test')).user).toBe(early.user);

  const code = codeOf(node.command(['import', '--invite', 'links']), 'bob');
  const refused = await claim(node.url, code, { grant: await grantFor(node.url, 'bob@acme.test') });
  expect(refused).toMatchObject({
    code: 'forbidden',
    reason: 'identity_has_account',
    detail: expect.stringContaining('already has an account'),
  });
  expect(await new PublicApi(node.url).resetPassword(code, 'canary-q7x claimed')).toEqual({ name: 'bob' });
  expect((await claimsIn(backend)).map(({ targets }) => targets)).toEqual([{ proof: 'link' }, { proof: 'address', issuer: provider.url }]);
});

test("a tenant's user cannot claim an account, and the link stays valid", async () => {
  const secret = 's'.repeat(32);
  const backend = await Backend.start({ HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: secret, HUBBUB_JWT_WORKSPACE_CLAIM: 'org' });
  onTestFinished(() => backend.stop());
  const { node } = backend;
  node.command(['import', writeExport(node.directory, ['ann'])]);
  const code = codeOf(node.command(['import', '--invite', 'links']), 'ann');
  const unsigned = new SignJWT({ iss: 'shop', sub: '7', org: 'acme' }).setExpirationTime('10m').setProtectedHeader({ alg: 'HS256' });
  const refused = await claim(node.url, code, { token: await unsigned.sign(Buffer.from(secret)) });
  expect(refused).toMatchObject({ code: 'forbidden', detail: expect.stringContaining("a tenant's user") });
  expect(await new PublicApi(node.url).previewClaim(code)).toMatchObject({ name: 'ann' });
});

test('on two nodes, a link admits one of a provider, a JWT and a password', { tags: 'cluster' }, async () => {
  const secret = 's'.repeat(32);
  const cluster = await Group.start(2, { ...provider.env, HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: secret });
  onTestFinished(() => cluster.stop());
  const [first, second] = cluster.urls as [string, string];
  const names = range(1, 5).map((number) => `author${number}`);
  cluster.command(0, ['import', writeExport(cluster.directory, ['ann', ...names])]);
  const links = cluster.command(0, ['import', '--invite', 'links']);
  const jwt = (sub: string): Promise<string> =>
    new SignJWT({ iss: 'shop', sub }).setExpirationTime('10m').setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(secret));

  expect((await claim(first, codeOf(links, 'ann'), {})).code).toBe('bad_request');
  expect(await nameOf(second, await claim(second, codeOf(links, 'ann'), { token: await jwt('7') }))).toBe('ann');
  for (const name of names) {
    const code = codeOf(links, name);
    const grant = await grantFor(first, `${name}@acme.test`);
    const token = await jwt(name);
    const replies = await Promise.all([
      claim(first, code, { grant }),
      claim(second, code, { token }),
      call(first, 'POST /v1/auth/password/reset', { code, password: 'canary-q7x claimed' }),
    ]);
    expect(replies.map(({ http }) => http).toSorted((a, b) => a - b)).toEqual([200, 404, 404]);
  }
});
