// Sessions, links and codes end with what they rest on, and an API key cannot exceed its scopes or undo a ban.

import { randomUUID } from 'node:crypto';
import type { Tokens } from '@hubbub/sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { call, logIn } from '../src/identity/http';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { Actor, anonymous, team } from './support/actor';
import { Mailbox } from './support/mailbox';

const NEW_PASSWORD = 'canary-q7x, replaced';
let node: HubbubNode, model: ModelServer, mailbox: Mailbox, admin: Actor, backend: Actor, visitor: Actor;

beforeAll(async () => {
  [model, mailbox] = [await ModelServer.start(), await Mailbox.start()];
  node = await HubbubNode.start([], { ...model.env, ...mailbox.env });
  [admin, visitor] = [await Actor.signUp(node.url, 'Admin'), anonymous(node.url)];
  backend = await admin.apiKey('users', 'tokens', 'rooms', 'moderation');
});
afterAll(async () => {
  model?.stop();
  mailbox?.stop();
  await node?.stop();
});

const updateUser = ({ id }: { id: string }, changes: object) => admin.ask(`PATCH /admin/users/${id}`, changes);
const resetCode = async (by: Actor, user: Actor) => (await by.ask<{ code: string }>(`POST /admin/users/${user.id}/password-reset`)).code;

async function newAdmin(): Promise<Actor> {
  const user = await Actor.signUp(node.url, 'Deputy');
  await updateUser(user, { admin: true });
  return user;
}

/** A user without a password, and a session from the key. */
async function managedUser(key = backend) {
  const externalId = randomUUID();
  const upsert = (fields: object = {}) =>
    backend.ask<{ id: string; disabled: boolean }>('POST /server/users', { external_id: externalId, ...fields });
  const { id } = await upsert();
  const { access, refresh } = await key.ask<Tokens>(`POST /server/users/${id}/tokens`, { refresh: true });
  return { user: new Actor(node.url, { id, access }), refresh, upsert };
}

describe('links and codes', () => {
  test.each<[string, number, (user: Actor) => Promise<unknown>]>([
    ['nothing', 200, async () => {}],
    ['a password change', 404, (user) => user.ask('PUT /auth/password', { old: user.password, new: NEW_PASSWORD })],
    [
      'a reset',
      404,
      async (user) => visitor.ask('POST /auth/password/reset', { code: await resetCode(admin, user), password: NEW_PASSWORD }),
    ],
    ['disabling', 404, (user) => updateUser(user, { disabled: true })],
    ['disabling and enabling', 404, (user) => updateUser(user, { disabled: true }).then(() => updateUser(user, { disabled: false }))],
  ])('after %s, the link for a pending e-mail address answers %i', async (_, status, change) => {
    const user = await Actor.signUp(node.url, 'Vera');
    const code = await mailbox.requestAddress(user, `${user.name}@example.org`);
    await change(user);
    expect(await visitor.status('POST /email/verify', { code })).toBe(status);
  });

  test('an administrator gets no reset code for their own account, and their codes end when they are disabled', async () => {
    const [deputy, user] = [await newAdmin(), await Actor.signUp(node.url, 'Vera')];
    await expect(resetCode(deputy, deputy)).rejects.toThrow(/ 403 .*your own password/);
    const code = await resetCode(deputy, user);
    await updateUser(deputy, { disabled: true });
    await updateUser(deputy, { disabled: false });
    expect(await visitor.status('POST /auth/password/reset', { code, password: NEW_PASSWORD })).toBe(404);
  });

  test('a fresh sign-in counts as recent, and re-authentication needs the password', async () => {
    const deputy = await newAdmin();
    const require = (value: boolean) => deputy.ask('PATCH /admin/settings', { require_recent_sign_in: value });
    expect(await require(true)).toMatchObject({ message_requests: false, require_recent_sign_in: true });
    await expect(deputy.ask('POST /auth/reauthenticate', {})).rejects.toThrow('reauthentication_required');
    await expect(deputy.ask('POST /auth/reauthenticate', { password: 'a wrong guess' })).rejects.toThrow(/ 40[13] /);
    await deputy.ask('POST /auth/reauthenticate', { password: deputy.password });
    await require(false);
  });
});

describe('bans', () => {
  test('a member sync does not undo a workspace ban', async () => {
    const [{ user }, { user: other }] = [await managedUser(), await managedUser()];
    const { workspace, channel } = await team(admin, user);
    await admin.sanction(workspace, user, 'ban');
    await eventually(() => user.rooms()).toEqual([]);
    for (const room of [workspace, channel])
      expect(await backend.ask(`POST /server/rooms/${room}/members`, { add: [{ user: user.id }, { user: other.id }] })).toMatchObject({
        failed: 1,
      });
    expect([await user.status(`GET /rooms/${channel}/messages`), await other.status(`GET /rooms/${channel}/messages`)]).toEqual([404, 200]);
  });

  test('only lifting a server ban enables the account', async () => {
    const { user, upsert } = await managedUser();
    await admin.sanction('server', user, 'ban');
    expect(await upsert({ disabled: false })).toMatchObject({ disabled: true });
    await expect(updateUser(user, { disabled: false })).rejects.toThrow('lift the ban');
    expect(await backend.status(`POST /server/users/${user.id}/tokens`, {})).toBe(403);
    await admin.ask(`DELETE /moderation/server/sanctions/${user.id}`);
    expect(await upsert()).toMatchObject({ disabled: false });
  });

  test.each(['before', 'during'])('lifting a ban does not enable an account that was disabled %s it', async (when) => {
    const { user, upsert } = await managedUser();
    const steps = [() => updateUser(user, { disabled: true }), () => backend.sanction('server', user, 'ban')];
    for (const step of when === 'before' ? steps : steps.reverse()) await step();
    await backend.ask(`DELETE /moderation/server/sanctions/${user.id}`);
    expect(await upsert()).toMatchObject({ disabled: true });
  });
});

describe('API keys', () => {
  test("a key's session gains nothing from a promotion, and the key has no power over an administrator", async () => {
    const { user, refresh, upsert } = await managedUser();
    await updateUser(user, { admin: true });
    const refreshed = new Actor(node.url, await call(node.url, 'POST /v1/auth/refresh', { refresh }));
    for (const session of [user, refreshed]) {
      expect(await session.status('GET /me')).toBe(200);
      for (const path of ['/admin/api-keys', '/admin/users', '/admin/settings', '/invites', '/webhooks', '/reports'])
        expect(await session.status(`GET ${path}`), path).toBe(403);
    }
    await expect(upsert({ disabled: true })).rejects.toThrow(' 403 ');
    for (const action of ['tokens', 'disconnect']) expect(await backend.status(`POST /server/users/${user.id}/${action}`, {})).toBe(403);
    expect(await upsert({ disabled: false })).toMatchObject({ disabled: false });
  });

  test('no key signs in as the assistant', async () => {
    expect(await backend.status(`POST /server/users/${(await admin.assistant()).id}/tokens`, {})).toBe(403);
  });

  test("a key's session deletes its account only if the key has the privacy scope", async () => {
    const [narrow, wide] = [await managedUser(), await managedUser(await admin.apiKey('tokens', 'privacy'))];
    expect([await narrow.user.status('DELETE /me', {}), await wide.user.status('DELETE /me', {})]).toEqual([403, 200]);
  });

  test("a key's session cannot add a way to sign in", async () => {
    const { user } = await managedUser();
    expect(await user.status('POST /me/device-tokens', {})).toBe(403);
  });

  test("an address that a key's session added cannot reset a password that the account gets later", async () => {
    const [{ user }, control] = [await managedUser(), await Actor.signUp(node.url, 'Control')];
    const addresses = ['backend@example.org', 'control@example.org'] as const;
    await visitor.ask('POST /email/verify', { code: await mailbox.requestAddress(user, addresses[0]) });
    await visitor.ask('POST /email/verify', { code: await mailbox.requestAddress(control, addresses[1]) });
    await visitor.ask('POST /auth/password/reset', { code: await resetCode(admin, user), password: NEW_PASSWORD });
    for (const account of addresses) await visitor.ask('POST /email/password-reset', { account });
    await eventually(() => mailbox.code(addresses[1], 'reset')).toBeDefined();
    // A further round trip through the mailer, because the two requests are handled concurrently.
    await mailbox.requestAddress(control, 'later@example.org');
    expect(mailbox.code(addresses[0], 'reset')).toBeUndefined();
  });

  test('a session cannot be refreshed after its key is revoked', async () => {
    const key = await admin.apiKey('tokens');
    const refreshed = await call(node.url, 'POST /v1/auth/refresh', { refresh: (await managedUser(key)).refresh });
    expect(refreshed.http).toBe(200);
    await admin.ask(`DELETE /admin/api-keys/${key.id}`);
    expect((await call(node.url, 'POST /v1/auth/refresh', { refresh: refreshed.refresh })).http).toBe(401);
  });
});

// Last, because it closes sign-up.
test("a disabled administrator's invitations stop working", async () => {
  const deputy = await newAdmin();
  const { code } = await deputy.ask<{ code: string }>('POST /invites', { uses: 5 });
  await node.end();
  node.env.HUBBUB_AUTH_SIGNUP = 'invite';
  await node.run();
  await eventually(async () => (await logIn(node.url, admin)).http).toBe(200);
  expect(await deputy.ask('GET /admin/settings')).toMatchObject({ signup: 'invite', signup_locked: true });
  expect(await deputy.status('PATCH /admin/settings', { signup: 'open' })).toBe(403);
  const signUp = (name: string) =>
    call(node.url, 'POST /v1/auth/signup', { name, password: NEW_PASSWORD, device: randomUUID(), invite: code });
  expect(await signUp('first')).toHaveProperty('access');
  await updateUser(deputy, { disabled: true });
  expect((await signUp('second')).http).toBe(403);
});
