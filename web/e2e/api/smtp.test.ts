// TLS, authentication and refusals, against a scripted SMTP server.

import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { checkServices, logOf, readinessOf } from '../src/diagnostics';
import { EgressProxy } from '../src/egress-proxy';
import { call, serve } from '../src/identity/http';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { Mailbox } from './support/mailbox';
import { beforeAllWith } from '../src/tools';

const PASSWORD = { HUBBUB_MAIL_USERNAME: 'chat', HUBBUB_MAIL_PASSWORD: 'canary-q7x-smtp' };
let proxy: EgressProxy;

beforeAllWith('openssl', async () => {
  proxy = await EgressProxy.start();
});
afterAll(() => proxy?.stop());

/** The address is not one of the spellings of `localhost`, so it counts as remote. */
async function relay(hasTls: boolean) {
  const mailbox = await Mailbox.start('127.0.0.2', hasTls ? proxy.authority.tls : undefined);
  onTestFinished(() => mailbox.stop());
  const check = async (suffix: string, env: Record<string, string> = PASSWORD) =>
    (await checkServices({ ...proxy.env, ...mailbox.env, HUBBUB_MAIL_SMTP_URL: mailbox.env.HUBBUB_MAIL_SMTP_URL + suffix, ...env })).mail;
  return { mailbox, check, verbs: () => mailbox.commands.map((command) => command.split(' ')[0]) };
}

test('a plain URL uses STARTTLS if it is offered, with any certificate', async () => {
  for (const [hasTls, suffix, upgrades] of [
    [true, '', true],
    [true, '?tls=none', false],
    [false, '', false],
  ] as const) {
    const { check, verbs } = await relay(hasTls);
    expect(await check(suffix, { HUBBUB_OUTBOUND_CA_FILE: '' })).toBe('ok');
    expect(verbs().includes('STARTTLS')).toBe(upgrades);
  }
});

test('a password goes out without TLS only on request', async () => {
  const { check, verbs } = await relay(false);
  for (const suffix of ['', '?starttls=true']) await expect(check(suffix)).rejects.toThrow('would send the password unencrypted');
  expect(await check('?tls=opportunistic')).toContain('the credentials were not sent');
  expect(await check('?tls=required')).toContain('STARTTLS is not supported');
  expect(verbs()).not.toContain('AUTH');
  expect(await check('?tls=none')).toBe('ok');
  expect(verbs()).toContain('AUTH');
});

test('STARTTLS trusts the private CA, and the node greets with its name', async () => {
  const { mailbox, check, verbs } = await relay(true);
  expect(await check('?tls=required', { ...PASSWORD, HUBBUB_NODE_PUBLIC_URL: 'https://chat.example.org' })).toBe('ok');
  expect(verbs().slice(0, 5)).toEqual(['EHLO', 'STARTTLS', 'EHLO', 'AUTH', 'MAIL']);
  expect(mailbox.commands[0]).toBe('EHLO chat.example.org');
  expect(await check('?tls=opportunistic', { ...PASSWORD, HUBBUB_OUTBOUND_CA_FILE: '' })).toContain('outbound.ca_file');
  mailbox.refuse = (command) => (command.startsWith('AUTH') ? `535 5.7.8 refused ${command}` : undefined);
  expect(await check('?tls=required')).toContain('AUTH: SMTP 535 5.7.8 refused AUTH PLAIN [hidden]; check mail.username');
});

test('the check names a recipient, but sends no message', async () => {
  const { mailbox, check, verbs } = await relay(false);
  const checkWith = (reply: string) => {
    mailbox.refuse = (command) => (command.startsWith('RCPT') ? reply : undefined);
    return check('?tls=none');
  };
  expect(await checkWith('554 5.7.1 Relay access denied')).toContain('RCPT TO: SMTP 554 5.7.1 Relay access denied');
  expect(await checkWith('550 5.1.1 No such user')).toBe('ok');
  expect(await checkWith('250 ok')).toBe('ok');
  expect(verbs()).not.toContain('DATA');
});

test('XOAUTH2 uses a token from the configured grant', async () => {
  const { mailbox, check } = await relay(true);
  const tokens = await serve((request, response) => {
    void text(request).then((body) => {
      const form = new URLSearchParams(body);
      if (form.get('client_secret') === 'right') response.end(JSON.stringify({ access_token: form.get('grant_type') }));
      else response.writeHead(401).end('{"error":"invalid_client","error_description":"The secret has expired"}');
    });
  });
  onTestFinished(tokens.close);
  const env = {
    HUBBUB_MAIL_USERNAME: 'chat',
    HUBBUB_MAIL_OAUTH_TOKEN_URL: await proxy.publish(tokens.url),
    HUBBUB_MAIL_OAUTH_CLIENT_ID: 'id',
    HUBBUB_MAIL_OAUTH_CLIENT_SECRET: 'right',
  };
  for (const [grant, refresh] of Object.entries({ client_credentials: '', refresh_token: 'stored' })) {
    expect(await check('?tls=required', { ...env, HUBBUB_MAIL_OAUTH_REFRESH_TOKEN: refresh })).toBe('ok');
    expect(mailbox.commands).toContain(`AUTH XOAUTH2 ${btoa(`user=chat\x01auth=Bearer ${grant}\x01\x01`)}`);
  }
  expect(await check('?tls=required', { ...env, HUBBUB_MAIL_OAUTH_CLIENT_SECRET: 'old' })).toContain(
    'invalid_client: The secret has expired',
  );
});

test('a refusal is reported to the user or the operator, and a deferred reset link is sent again', async () => {
  const { mailbox, verbs } = await relay(false);
  const node = await HubbubNode.start([], mailbox.env);
  onTestFinished(() => node.stop());
  await until(() => expect(verbs()).toContain('QUIT'));
  const [ann, address] = [await new Api(node.url).person('Ann'), 'canary-q7x@example.org'];
  const add = async () => (await call(node.url, 'PUT /v1/email', { address, proof: { password: ann.password } }, ann.access)).detail;
  const refuseOnce = (verb: string, reply: string) => {
    const replies = [reply];
    mailbox.refuse = (command) => (command.startsWith(verb) ? replies.pop() : undefined);
  };

  refuseOnce('RCPT', `550 5.1.1 <${address}> is unknown`);
  expect(await add()).toContain('check the address');
  await until(() => expect(logOf(node)).toContain('RCPT TO: SMTP 550 5.1.1 [hidden] is unknown'));
  refuseOnce('DATA', '550 5.4.5 Daily limit exceeded');
  expect(await add()).toContain('ask an administrator');
  expect(await readinessOf(node)).toContain('Daily limit exceeded');

  await add();
  await call(node.url, 'POST /v1/email/verify', { code: mailbox.code(address, 'verify') });
  refuseOnce('RCPT', '451 4.7.1 Greylisted');
  await call(node.url, 'POST /v1/email/password-reset', { account: address });
  await until(() => expect(mailbox.code(address, 'reset')).toBeDefined());
  await until(() => expect(logOf(node)).toContain('Greylisted'));

  const opened = await fetch(`${node.url}/v1/email/unsubscribe?code=a-b%0A`, { redirect: 'manual' });
  expect(new URL(opened.headers.get('location')!, opened.url).href).toBe(`${node.url}/email/unsubscribe#a-b`);
});
