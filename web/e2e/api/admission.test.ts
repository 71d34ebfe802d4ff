// Who gets an account under the default settings: the set-up link, the sign-up policy and a late `jwt.issuer`.

import { ServerClient, type ServerInfo, type ServerSettings } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { logOf } from '../src/diagnostics';
import { newAccount } from '../src/example';
import { exchange, ISSUER } from '../src/exchange';
import { Group } from '../src/group';
import { call } from '../src/identity/http';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { setupCode } from '../src/setup-link';

const signUp = (url: string, invite?: string) => call(url, 'POST /v1/auth/signup', { ...newAccount(), invite });
const serverInfo = (url: string) => call<ServerInfo>(url, 'GET /v1/server');

async function start(env: Record<string, string> = {}): Promise<HubbubNode> {
  const node = await HubbubNode.start(['signup = "auto"'], env);
  onTestFinished(() => node.stop());
  return node;
}

async function restart(node: HubbubNode, env: Record<string, string>): Promise<void> {
  await node.kill();
  for (const name of Object.keys(node.env)) delete node.env[name];
  Object.assign(node.env, env);
  await node.run();
}

test("a node's link works once on any node, also after that node has crashed", { tags: 'cluster' }, async () => {
  const group = await Group.start(3, { HUBBUB_AUTH_SIGNUP: 'auto' });
  onTestFinished(() => group.stop());
  const [first, second, third] = group.urls as [string, string, string];
  const codes = await until(() => group.urls.map((url) => setupCode(url) ?? expect.fail('no link yet')));
  for (const url of group.urls) expect((await signUp(url)).code).toBe('forbidden');
  await group.kill(2);
  const { access } = await until(async () => {
    const reply = await signUp(first, setupCode(third));
    expect(reply.http).toBe(200);
    return reply;
  });
  expect(await call(second, 'GET /v1/admin/settings', undefined, access)).toMatchObject({ signup: 'invite' });
  for (const code of codes) expect((await signUp(second, code)).code).toBe('forbidden');
});

test('the link is logged at the level `error` too', async () => {
  const node = await start({ HUBBUB_LOG_LEVEL: 'error' });
  const code = await until(() => setupCode(node.url) ?? expect.fail('no link yet'));
  expect((await signUp(node.url, code)).http).toBe(200);
});

test("an application's backend has no usable link", async () => {
  const node = await start({ HUBBUB_NODE_PUBLIC_URL: 'https://example.org/chat/' });
  await until(() => expect(logOf(node)).toContain('"https://example.org/chat/signup#setup_'));
  const code = setupCode(node.url);
  node.command(['apikey', 'create']);
  for (const invite of [code, undefined]) expect((await signUp(node.url, invite)).code).toBe('forbidden');
  await restart(node, {});
  expect(await serverInfo(node.url)).toMatchObject({ setup_required: false, signup: 'invite' });
  expect(setupCode(node.url)).toBe(code);
  expect(setupCode((await start(ISSUER)).url)).toBeUndefined();
});

test('removing a configured restriction only unlocks it', async () => {
  const node = await start({ HUBBUB_AUTH_SIGNUP: 'closed' });
  const { access } = await signUp(node.url, setupCode(node.url));
  await restart(node, {});
  const settings = await call<ServerSettings>(node.url, 'GET /v1/admin/settings', undefined, access);
  expect([settings.signup, settings.signup_locked]).toEqual(['closed', undefined]);
  await call(node.url, 'PATCH /v1/admin/settings', { signup: 'invite' }, access);
  await restart(node, { HUBBUB_AUTH_SIGNUP: 'open' });
  expect((await serverInfo(node.url)).signup).toBe('invite');
});

test('a public provider needs a rule or an explicit choice', async () => {
  const node = await HubbubNode.create(['signup = "auto"'], { HUBBUB_OIDC_ISSUER: 'https://gitlab.com', HUBBUB_OIDC_CLIENT_ID: 'chat' });
  onTestFinished(() => node.stop());
  expect(() => node.command(['config', 'check'])).toThrow('anybody can register');
  for (const [name, value] of [
    ['HUBBUB_OIDC_ALLOWED_GROUPS', 'acme'],
    ['HUBBUB_OIDC_CREATE_USERS', 'true'],
    ['HUBBUB_OIDC_CREATE_USERS', 'false'],
    ['HUBBUB_AUTH_SIGNUP', 'open'],
  ] as const) {
    node.env[name] = value;
    expect(node.command(['config', 'check'])).toContain('is valid');
    delete node.env[name];
  }
});

test("the first `jwt.issuer` takes over the backend's users, and a later one does not", async () => {
  const node = await start();
  const backend = new ServerClient({ base: node.url, apiKey: node.command(['apikey', 'create']).trim() });
  const upsert = async (id: string) => (await backend.upsertUser({ external_id: id })).id;
  const [ada, ben] = [await upsert('customer-17'), await upsert('customer-18')];

  await restart(node, ISSUER);
  expect([(await exchange(node.url, 'customer-17')).id, await upsert('customer-18')]).toEqual([ada, ben]);
  expect([await upsert('customer-17'), (await exchange(node.url, 'customer-18')).id]).toEqual([ada, ben]);
  await restart(node, {});
  expect(await upsert('customer-17')).toBe(ada);
  await restart(node, { ...ISSUER, HUBBUB_JWT_ISSUER: 'other' });
  expect(await upsert('customer-17')).not.toBe(ada);
});
