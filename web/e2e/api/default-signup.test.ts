// Sign-up while `auth.signup` is unset: local only on a new installation that a key or an issuer set up, and a warning on an existing one.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { logOf, readinessOf } from '../src/diagnostics';
import { newAccount } from '../src/example';
import { Group } from '../src/group';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { program } from '../src/program';
import { startOn } from '../src/release/fixture';
import { Actor } from './support/actor';

const WARNING = '`auth.signup` is not set';
const REFUSAL = { code: 'forbidden', detail: expect.stringContaining('`auth.signup`') };
const ACCEPTED = { access: expect.any(String) };

/** A request as a proxy on the node's machine passes it on. */
async function forward(url: string, path: string, body?: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': '203.0.113.7' };
  const response = await fetch(`${url}/v1${path}`, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
  return response.json();
}

const forwardSignUp = (url: string, invite?: string): Promise<unknown> => forward(url, '/auth/signup', { ...newAccount(), invite });

/** The warnings of `hubbub config check`. */
function checkConfig(node: HubbubNode): string {
  const words = ['config', 'check', '--config', join(node.directory, 'hubbub.toml')];
  const { status, stderr } = spawnSync(program(), words, { env: node.env, encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  return stderr;
}

test(
  'after a key, every node refuses forwarded sign-ups, also with a code, until an administrator chooses a policy',
  { tags: 'cluster' },
  async () => {
    const group = await Group.start(2);
    onTestFinished(() => group.stop());
    await until(() => group.command(0, ['apikey', 'create']));
    const admin = await Actor.signUp(group.urls[1]!, 'Ann');
    group.command(0, ['user', 'promote', admin.name]);
    const workspace = await admin.create('workspace');
    const link = await admin.ask<{ code: string; invite: object }>(`POST /workspaces/${workspace}/invites`, {});
    const invitation = await admin.ask<{ code: string }>('POST /invites', {});
    expect(link.invite).toMatchObject({ allows_signup: false });
    expect(await admin.ask('GET /server')).toMatchObject({ signup: 'open' });
    expect(await admin.ask('GET /admin/settings')).toMatchObject({ signup: 'closed' });

    for (const url of group.urls) {
      for (const code of [undefined, link.code, invitation.code]) expect(await forwardSignUp(url, code)).toMatchObject(REFUSAL);
      expect(await forward(url, '/server')).toMatchObject({ signup: 'closed', setup_required: false });
      expect(await forward(url, '/invites/preview', { code: link.code })).toMatchObject({ allows_signup: false });
    }

    await until(() => admin.ask('PATCH /admin/settings', { signup: 'open' }));
    for (const url of group.urls) expect(await forwardSignUp(url)).toMatchObject(ACCEPTED);
  },
);

test('an issuer restricts sign-up although a command created the administrator first, until the setting opens it', async () => {
  const node = await HubbubNode.create([], { HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: 'canary-q7x'.repeat(4) });
  onTestFinished(() => node.stop());
  node.command(['user', 'add', 'ada', '--admin']);
  await node.run();
  expect(await forwardSignUp(node.url)).toMatchObject(REFUSAL);
  expect([logOf(node), await readinessOf(node), checkConfig(node)].join()).not.toContain(WARNING);

  await node.kill();
  node.env.HUBBUB_AUTH_SIGNUP = 'open';
  await node.run();
  expect(await forwardSignUp(node.url)).toMatchObject(ACCEPTED);
});

test('a page that only a wildcard allows is not local', async () => {
  const issuer = { HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: 'canary-q7x'.repeat(4) };
  const node = await HubbubNode.start([], { ...issuer, HUBBUB_EDGE_ORIGINS: '*,https://app.example' });
  onTestFinished(() => node.stop());
  const signUpFrom = async (origin: string): Promise<unknown> => {
    const headers = { 'content-type': 'application/json', origin };
    const response = await fetch(`${node.url}/v1/auth/signup`, { method: 'POST', headers, body: JSON.stringify(newAccount()) });
    return response.json();
  };
  expect(await signUpFrom('https://other.example')).toMatchObject(REFUSAL);
  for (const origin of ['https://app.example', node.url]) expect(await signUpFrom(origin)).toMatchObject(ACCEPTED);
});

test('an installation of an earlier release stays open, with a warning in the log, health and config check', async () => {
  const [node] = await startOn('a2615025', 'embedded');
  onTestFinished(() => node.stop());
  expect(await forwardSignUp(node.url)).toMatchObject(ACCEPTED);
  await until(() => expect(logOf(node)).toContain(WARNING));
  expect(await readinessOf(node)).toContain(`signup: ${WARNING}`);
  expect(checkConfig(node)).toContain(WARNING);

  await node.kill();
  expect(checkConfig(node)).toContain(WARNING);
  node.env.HUBBUB_AUTH_SIGNUP = 'open';
  expect(checkConfig(node)).toBe('');
});
