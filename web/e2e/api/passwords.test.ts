// Two-factor authentication and imported hashes. Codes come from otpauth, and hashes from bcryptjs.
// @module-tag quick

import { Client, SecurityApi, TotpSetupApi, type PasswordResetCode } from '@hubbub/sdk';
import { hashSync } from 'bcryptjs';
import { URI, type TOTP } from 'otpauth';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { call, logIn } from '../src/identity/http';
import { HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, admin: Person;

const securityOf = (user: Person) => new SecurityApi(new Client({ base: node.url, getToken: () => user.access }).auth.ask);

async function enrolled() {
  const user = await api.person('User');
  const security = securityOf(user);
  const app = URI.parse((await security.beginTotp({ password: user.password })).uri) as TOTP;
  return { user, security, app, ...(await security.confirmTotp(app.generate())) };
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  admin = await api.person('Admin');
});
afterAll(() => node?.stop());

test('set-up needs the password and a valid code, and signs out other devices', async () => {
  const user = await api.person('Ann');
  const security = securityOf(user);
  await expect(security.beginTotp({})).rejects.toMatchObject({ code: 'reauthentication_required' });
  await expect(security.beginTotp({ password: 'wrong' })).rejects.toMatchObject({ code: 'wrong_password' });
  const { uri } = await security.beginTotp({ password: user.password });
  await expect(security.confirmTotp('12345')).rejects.toMatchObject({ code: 'wrong_code' });
  const other = await logIn(node.url, user);
  expect((await security.confirmTotp(URI.parse(uri).generate())).codes).toHaveLength(10);
  expect((await call(node.url, 'GET /v1/me', undefined, other.access)).code).toBe('login_revoked');
  await expect(security.beginTotp({ password: user.password })).rejects.toThrow('already enabled');
});

test('sign-in needs both factors, and each code works once', async () => {
  const { user, app, codes, security } = await enrolled();
  expect((await logIn(node.url, user)).code).toBe('totp_required');
  expect((await logIn(node.url, { ...user, password: 'wrong' }, codes[0])).code).toBe('wrong_password');
  for (const code of [app.generate({ timestamp: Date.now() + 30_000 }), ` ${codes[0]!.toUpperCase().replaceAll('-', ' ')}`]) {
    const replies = await Promise.all([1, 2, 3].map(() => logIn(node.url, user, code)));
    expect(replies.map((reply) => reply.code ?? 'ok').toSorted()).toEqual(['ok', 'wrong_code', 'wrong_code']);
  }
  expect(await security.status()).toMatchObject({ totp: true, recovery_codes: 9 });
});

test('wrong codes are rate limited', async () => {
  const { user, codes } = await enrolled();
  for (let attempt = 0; attempt < 10; attempt++) expect((await logIn(node.url, user, 'wrong')).code).toBe('wrong_code');
  expect((await logIn(node.url, user, codes[0])).code).toBe('rate_limited');
});

test('new recovery codes replace the old ones, and disabling needs a code', async () => {
  const { user, codes, security } = await enrolled();
  const { password } = user;
  const renewed = await security.renewRecoveryCodes({ password, code: codes[0] });
  expect((await logIn(node.url, user, codes[1])).code).toBe('wrong_code');
  await expect(security.disableTotp({ password })).rejects.toMatchObject({ code: 'totp_required' });
  await security.disableTotp({ password, code: renewed.codes[0] });
  expect((await logIn(node.url, user)).http).toBe(200);
});

test('a password reset keeps the second factor; only an administrator or the operator removes it', async () => {
  const [{ user }, other] = [await enrolled(), await enrolled()];
  const { code } = await api.ask<PasswordResetCode>('POST', `/v1/admin/users/${user.id}/password-reset`, admin);
  await api.ask('POST', '/v1/auth/password/reset', null, { code, password: user.password });
  await expect(other.security.resetTotp(user.id)).rejects.toMatchObject({ code: 'forbidden' });
  await expect(securityOf(admin).resetTotp(admin.id)).rejects.toMatchObject({ code: 'forbidden' });
  expect((await logIn(node.url, user)).code).toBe('totp_required');
  await securityOf(admin).resetTotp(user.id);
  node.command(['user', 'reset-totp', other.user.name]);
  for (const each of [user, other.user]) expect((await logIn(node.url, each)).http).toBe(200);
});

test('the security routes refuse anonymous callers', async () => {
  const posts = ['totp', 'totp/confirm', 'totp/disable', 'totp/recovery-codes', 'oidc/start', 'oidc/finish', 'oidc/unlink'];
  for (const route of ['GET /v1/me/security', `DELETE /v1/admin/users/${admin.id}/totp`, ...posts.map((path) => `POST /v1/me/${path}`)])
    expect((await call(node.url, route)).code, route).toBe('unauthenticated');
});

test('an imported bcrypt hash signs in and is upgraded', async () => {
  const { secret } = await api.ask<{ secret: string }>('POST', '/v1/admin/api-keys', admin, {
    name: 'import',
    scopes: ['users', 'tokens'],
  });
  const upsert = (name: string, hash: string) =>
    call(node.url, 'POST /v1/server/users', { external_id: name, name, password_hash: hash }, secret);
  for (const [version, password] of Object.entries({ '2a': 'short', '2y': 'pässwörd', '2b': 'long'.repeat(20) })) {
    const [name, hash] = [`legacy${version}`, hashSync(password, 4).replace('2b', version)];
    expect((await upsert(name, hash)).http).toBe(200);
    expect((await logIn(node.url, { name, password: 'wrong' })).code).toBe('wrong_password');
    expect((await Promise.all([1, 2].map(() => logIn(node.url, { name, password })))).map((reply) => reply.http)).toEqual([200, 200]);
    await upsert(name, hash);
  }
  // bcrypt ignores everything after 72 bytes, and Argon2id does not.
  expect((await logIn(node.url, { name: 'legacy2b', password: 'long'.repeat(18) })).code).toBe('wrong_password');
  for (const hash of ['plain text', hashSync('slow', 4).replace('$04', '$31')]) expect((await upsert('invalid', hash)).http).toBe(400);
});

test('once a second factor is required, nobody gets or keeps a password session without one', async () => {
  const strict = await HubbubNode.start();
  onTestFinished(() => strict.stop());
  const { url } = strict;
  const [owner, ben] = [await new Api(url).person('Owner'), await new Api(url).person('Ben')];
  const [earlier, setup] = [await logIn(url, ben), new TotpSetupApi(url, ben.name, ben.password)];
  const require = () => call(url, 'PATCH /v1/admin/settings', { require_two_factor: true }, owner.access);
  await expect(setup.begin()).rejects.toMatchObject({ code: 'forbidden' });
  expect((await require()).detail).toContain('your own account first');
  const security = new SecurityApi(new Client({ base: url, getToken: () => owner.access }).auth.ask);
  await security.confirmTotp(URI.parse((await security.beginTotp({ password: owner.password })).uri).generate());
  expect(await require()).toMatchObject({ require_two_factor: true });

  expect((await logIn(url, ben)).code).toBe('totp_setup_required');
  await expect(new Api(url).person('Cy')).rejects.toThrow('totp_setup_required');
  expect((await call(url, 'POST /v1/auth/refresh', { refresh: earlier.refresh })).code).toBe('login_revoked');
  await expect(new TotpSetupApi(url, ben.name, 'wrong').begin()).rejects.toMatchObject({ code: 'wrong_password' });
  const code = URI.parse((await setup.begin()).uri).generate();
  await expect(setup.confirm('12345')).rejects.toMatchObject({ code: 'wrong_code' });
  expect((await setup.confirm(code)).codes).toHaveLength(10);
  const { refresh } = await logIn(url, ben, code);
  expect((await call(url, 'POST /v1/auth/refresh', { refresh })).http).toBe(200);
  expect((await logIn(url, ben, code)).code).toBe('wrong_code');
  // The password alone must not replace the factor.
  await expect(setup.begin()).rejects.toMatchObject({ code: 'forbidden' });
});
