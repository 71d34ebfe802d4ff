// An operator's reset suspends what an intruder left behind, until the user confirms it.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { Client, SecurityApi, type AccountCredential, type DataExport, type ScheduledMessages } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { runCommand } from '../src/command';
import { call, logIn } from '../src/identity/http';
import { authorize, startProvider } from '../src/identity/provider';
import { HubbubNode } from '../src/node';
import { Actor, anonymous } from './support/actor';
import { Mailbox } from './support/mailbox';

const REDIRECT = 'https://app.example.test/oidc';
const NEW_PASSWORD = 'canary-q7x, replaced';
let node: HubbubNode, provider: Awaited<ReturnType<typeof startProvider>>, mailbox: Mailbox, admin: Actor, visitor: Actor;

beforeAll(async () => {
  [provider, mailbox] = [await startProvider(() => [REDIRECT]), await Mailbox.start()];
  node = await HubbubNode.start([], { ...provider.env, ...mailbox.env });
  [admin, visitor] = [await Actor.signUp(node.url, 'Admin'), anonymous(node.url)];
  await runCommand(node, ['user', 'promote', admin.name]);
});
afterAll(async () => {
  provider?.close();
  mailbox?.stop();
  await node?.stop();
});

const securityOf = ({ access }: { access: string }): SecurityApi =>
  new SecurityApi(new Client({ base: node.url, getToken: () => access }).auth.ask);
const suspendedOf = async (user: Actor): Promise<AccountCredential[]> =>
  (await securityOf(user).credentials()).credentials.filter(({ suspended }) => suspended);

async function grantAt(subject: string, { url, verifier }: { url: string; verifier: string }) {
  return { code: (await authorize(url, subject)).get('code')!, verifier, redirect_uri: REDIRECT };
}

async function signInAs(subject: string) {
  const grant = await grantAt(subject, await new Client({ base: node.url }).auth.startOidc(REDIRECT));
  return call(node.url, 'POST /v1/auth/oidc/finish', { grant, device: randomUUID() });
}

async function link(user: Actor, subject: string): Promise<void> {
  const flow = await securityOf(user).startOidcLink(REDIRECT, { password: user.password });
  await securityOf(user).finishOidcLink(await grantAt(subject, flow));
}

async function setAddress(user: Actor, address: string): Promise<void> {
  await visitor.ask('POST /email/verify', { code: await mailbox.requestAddress(user, address) });
}

/** Returns the owner's new session. */
async function reset(user: Actor, query = ''): Promise<Actor> {
  const { code } = await admin.ask<{ code: string }>(`POST /admin/users/${user.id}/password-reset${query}`);
  await visitor.ask('POST /auth/password/reset', { code, password: NEW_PASSWORD });
  const owner = { id: user.id, name: user.name, display: user.display, password: NEW_PASSWORD, access: '' };
  return new Actor(node.url, { ...owner, access: (await logIn(node.url, owner)).access });
}

/** A user with one item of each kind. */
async function takenOver() {
  const user = await Actor.signUp(node.url, 'Ann');
  const [subject, address, room] = [`${user.name}@acme.test`, `${user.name}@example.org`, await user.create('group')];
  await link(user, subject);
  await setAddress(user, address);
  await user.ask(`PUT /me/scheduled/${randomUUID()}`, { room, at: Date.now() + 3_600_000, text: 'private words' });
  await user.ask('POST /me/export');
  await eventually(() => user.ask<DataExport>('GET /me/export')).toMatchObject({ state: 'ready' });
  const { url } = await user.ask<DataExport>('GET /me/export');
  return { user, subject, address, download: async () => (await fetch(`${node.url}${url}`, { method: 'HEAD' })).status };
}

test('a reset suspends each item, and confirming restores it', async () => {
  const { user, subject, address, download } = await takenOver();
  expect([await suspendedOf(user), await download()]).toEqual([[], 200]);
  const owner = await reset(user);
  const states = async () => (await owner.ask<ScheduledMessages>('GET /me/scheduled')).messages.map(({ state }) => state);
  await visitor.ask('POST /email/password-reset', { account: address });
  // Released web clients recognise this refusal by these words.
  expect(await signInAs(subject)).toMatchObject({
    code: 'forbidden',
    reason: 'identity_suspended',
    detail: expect.stringContaining('identity is suspended'),
  });
  expect([await download(), await states(), await owner.ask('GET /me/export')]).toMatchObject([403, ['failed'], { state: 'none' }]);
  await eventually(() => mailbox.textFor(address)).toContain('An administrator reset the password');
  expect(mailbox.code(address, 'reset')).toBeUndefined();
  expect(await admin.read(`/admin/users/${user.id}/credentials`)).not.toContain('private words');

  const suspended = await suspendedOf(owner);
  expect(suspended.map(({ kind }) => kind)).toEqual(['identity', 'email', 'scheduled_message', 'export']);
  for (const { id, kind } of suspended) {
    const needsProof = kind === 'identity' || kind === 'email';
    if (needsProof) await expect(securityOf(owner).confirmCredential(id)).rejects.toMatchObject({ code: 'reauthentication_required' });
    await securityOf(owner).confirmCredential(id, needsProof ? { password: NEW_PASSWORD } : {});
  }
  expect([(await signInAs(subject)).user, await download(), await states()]).toEqual([user.id, 200, ['waiting']]);
  await visitor.ask('POST /email/password-reset', { account: address });
  await eventually(() => mailbox.code(address, 'reset')).toBeDefined();
});

test('the user can remove suspended items, and only those', async () => {
  const { user, subject, download } = await takenOver();
  const [first] = (await securityOf(user).credentials()).credentials;
  await expect(securityOf(user).removeCredential(first!.id)).rejects.toMatchObject({ code: 'forbidden' });
  const owner = await reset(user);
  await expect(securityOf(admin).removeCredential(first!.id)).rejects.toMatchObject({ code: 'not_found' });
  for (const { id } of await suspendedOf(owner)) await securityOf(owner).removeCredential(id);
  expect([(await securityOf(owner).credentials()).credentials, await download()]).toEqual([[], 404]);
  expect((await signInAs(subject)).user).not.toBe(user.id);
});

test('a suspended message is not posted when it is due, until its author sends it', { tags: 'extended' }, async () => {
  const user = await Actor.signUp(node.url, 'Ann');
  const [room, id, at] = [await user.create('group'), randomUUID(), Date.now() + 6_000];
  await user.ask(`PUT /me/scheduled/${id}`, { room, at, text: 'planted' });
  const owner = await reset(user);
  await owner.ask(`PUT /me/scheduled/${randomUUID()}`, { room, at: Math.max(at + 1, Date.now()), text: 'own' });
  await eventually(() => owner.texts(room)).toEqual(['own']);
  await owner.ask(`POST /me/scheduled/${id}/send`);
  await eventually(() => owner.texts(room)).toEqual(['own', 'planted']);
});

test('after a disabling, an administrator can confirm an identity but no address', async () => {
  const { user, subject } = await takenOver();
  for (const disabled of [true, false]) await admin.ask(`PATCH /admin/users/${user.id}`, { disabled });
  expect((await signInAs(subject)).code).toBe('forbidden');
  const [identity, email] = (await securityOf(admin).userCredentials(user.id)).credentials;
  await expect(securityOf(admin).confirmUserCredential(user.id, email!.id)).rejects.toMatchObject({ code: 'forbidden' });
  await securityOf(admin).confirmUserCredential(user.id, identity!.id);
  expect((await signInAs(subject)).user).toBe(user.id);
});

test("an account that a provider created cannot link without the operator's permission, and survives a disabling", async () => {
  const created = await signInAs('staff@acme.test');
  expect((await securityOf(created).credentials()).can_link).toBe(false);
  await expect(securityOf(created).startOidcLink(REDIRECT, {})).rejects.toThrow('auth.linking_issuers');
  for (const disabled of [true, false]) await admin.ask(`PATCH /admin/users/${created.user}`, { disabled });
  expect((await signInAs('staff@acme.test')).user).toBe(created.user);
});

test('a replaced or removed address is told', async () => {
  const user = await Actor.signUp(node.url, 'Ann');
  const [first, second] = [`first.${user.name}@example.org`, `second.${user.name}@example.org`];
  await setAddress(user, first);
  await setAddress(user, second);
  await user.ask('DELETE /email');
  await eventually(() => mailbox.textFor(first)).toContain('address was replaced');
  await eventually(() => mailbox.textFor(second)).toContain('address was removed');
  expect((await securityOf(user).credentials()).changes.map(({ kind }) => kind)).toEqual([
    'email_removed',
    'email_changed',
    'email_changed',
  ]);
});

test.each<[string, number, (user: Actor) => Promise<unknown>]>([
  ['a reset', 200, (user) => reset(user)],
  ['a reset that revokes', 401, (user) => reset(user, '?revoke_api_keys=true')],
  ['a disabling that revokes', 401, (user) => admin.ask(`PATCH /admin/users/${user.id}?revoke_api_keys=true`, { disabled: true })],
  ['`user disable`', 200, (user) => runCommand(node, ['user', 'disable', user.name])],
  ['`user password --revoke-api-keys`', 401, (user) => runCommand(node, ['user', 'password', user.name, '--revoke-api-keys'])],
])("after %s, the user's API key gets %i", async (_, status, recover) => {
  const deputy = await Actor.signUp(node.url, 'Deputy');
  await admin.ask(`PATCH /admin/users/${deputy.id}`, { admin: true });
  const [key, other] = [await deputy.apiKey('rooms'), await admin.apiKey('rooms')];
  expect((await securityOf(admin).userCredentials(deputy.id)).api_keys).toMatchObject([{ id: key.id }]);
  expect(await admin.ask('GET /admin/api-keys')).toMatchObject({ creators: { [key.id]: deputy.id, [other.id]: admin.id } });
  await recover(deputy);
  expect([await key.status('GET /server/rooms'), await other.status('GET /server/rooms')]).toEqual([status, 200]);
});
