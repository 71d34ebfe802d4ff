// Bulk invitations through an SMTP server that limits connections and rate.

import { expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { runCommand } from '../src/command';
import { logOf } from '../src/diagnostics';
import { call } from '../src/identity/http';
import { Importer } from '../src/importer';
import { until } from '../src/notified';
import { Mailbox } from './support/mailbox';

const INVITE = ['import', '--invite', 'mail'];

async function setUp(authors: number, options: string = '') {
  const mailbox = await Mailbox.start();
  onTestFinished(() => mailbox.stop());
  const backend = await Backend.start({ ...mailbox.env, HUBBUB_MAIL_SMTP_URL: `${mailbox.env.HUBBUB_MAIL_SMTP_URL}${options}` });
  onTestFinished(() => backend.stop());
  const users = range(1, authors).map((n) => ({ id: `U${n}`, name: `ann${n}`, profile: { email: `ann${n}@corp.test` } }));
  const importer = new Importer(backend.node.url, backend.admin);
  await importer.run({ 'users.json': users, 'channels.json': [{ id: 'C1', name: 'talk', members: users.map(({ id }) => id) }] });
  const copies = () => users.map(({ profile }) => mailbox.textFor(profile.email).match(/^To: /gm)?.length ?? 0);
  return { mailbox, node: backend.node, admin: backend.admin, transfer: importer.transfer, copies };
}

test('every invitation arrives once, and each refusal is reported', async () => {
  const { mailbox, node, transfer, copies } = await setUp(16);
  const accepted: number[] = [];
  mailbox.connectionsMax = 3;
  mailbox.refuse = (command) => {
    if (command.includes('<ann1@')) return '550 5.1.1 unknown';
    if (command !== 'DATA') return undefined;
    if (accepted.filter((at) => at > Date.now() - 1000).length >= 5) return '454 Throttling failure: Maximum sending rate exceeded';
    return void accepted.push(Date.now());
  };
  await expect(runCommand(node, INVITE)).rejects.toMatchObject({
    stdout: expect.stringMatching(/ann1@corp.test\t.*check the address/),
    stderr: expect.stringContaining('1 of 16 invitations were not sent'),
  });
  expect(copies()).toEqual([0, ...Array<number>(15).fill(1)]);
  expect(mailbox.commands.filter((command) => command.includes('<ann1@'))).toHaveLength(1);
  expect(await transfer.inviteAuthors({ send: true })).toMatchObject([{ username: 'ann1', error: expect.stringContaining('SMTP 550') }]);
  expect(logOf(node)).not.toMatch(/SMTP 432|corp\.test|reset#/);
});

test('the route reports every invitation as sent at the rate of Microsoft 365', async () => {
  const { transfer, copies } = await setUp(6, '?per_minute=30');
  const invitations = await transfer.inviteAuthors({ send: true });
  expect(invitations.map(({ error }) => error)).toEqual(Array(6).fill(undefined));
  expect(copies()).toEqual(Array(6).fill(1));
});

test('a password reset overtakes deferred invitations, which survive a crash', async () => {
  const { mailbox, node, admin, copies } = await setUp(6);
  const address = 'alex@example.org';
  await call(node.url, 'PUT /v1/email', { address, proof: { password: admin.password } }, admin.access);
  await call(node.url, 'POST /v1/email/verify', { code: mailbox.code(address, 'verify') });
  mailbox.refuse = (command) => (command.includes('@corp.test') ? '454 Throttling failure' : undefined);
  const command = runCommand(node, INVITE).catch(() => undefined);
  await until(() => expect(logOf(node)).toContain('SMTP 454'));
  await call(node.url, 'POST /v1/email/password-reset', { account: address });
  await until(() => expect(mailbox.code(address, 'reset')).toBeDefined());
  expect(copies()).toEqual(Array(6).fill(0));

  await node.kill();
  await command;
  mailbox.refuse = () => undefined;
  await node.run();
  await until(() => expect(copies()).not.toContain(0));
});
