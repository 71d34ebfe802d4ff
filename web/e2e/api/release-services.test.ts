// Released data whose effect shows only with another service: a mail server, a push provider, libvips or a proxy.

import { existsSync } from 'node:fs';
import { messageOf, type Page } from '@hubbub/sdk';
import { describe, expect, onTestFinished, test } from 'vitest';
import { logIn } from '../src/identity/http';
import { MobilePush, type Phone } from '../src/mobile-push';
import type { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { fixturePath, LEVEL_3_RELEASES, PASSWORD, RELEASES, startOn, type Manifest } from '../src/release/fixture';
import { needs } from '../src/tools';
import { Actor, anonymous } from './support/actor';
import { Mailbox } from './support/mailbox';

async function signIn(node: HubbubNode, name: string): Promise<Actor> {
  const { access } = await logIn(node.url, { name, password: PASSWORD });
  return new Actor(node.url, { access });
}

async function startMailbox(): Promise<Mailbox> {
  const mailbox = await Mailbox.start();
  onTestFinished(() => mailbox.stop());
  return mailbox;
}

describe.each(RELEASES.filter((release) => existsSync(fixturePath(release, 'jobs.tar.gz'))))('release %s', (release) => {
  async function start(archive: string, env: Record<string, string> = {}): Promise<[HubbubNode, Manifest]> {
    const [node, manifest] = await startOn(release, archive, env);
    onTestFinished(() => node.stop());
    return [node, manifest];
  }

  test('FCM and APNs tokens still receive pushes', async () => {
    needs('openssl');
    const service = new MobilePush();
    onTestFinished(() => service.stop());
    const [node, { push_tokens, rooms }] = await start('embedded', await service.start());
    const phones = [push_tokens.fcm, push_tokens.apns].map((token) => {
      const phone: Phone = { payloads: [], attempts: [], refusals: [] };
      service.phones.set(token, phone);
      return phone;
    });
    const ben = await signIn(node, 'ben');
    await ben.post(rooms.pushed, 'after the upgrade');
    for (const phone of phones) await until(() => expect(JSON.stringify(phone.payloads)).toContain('after the upgrade'));
  });

  test('a suspended address gets no reset link', async () => {
    const mailbox = await startMailbox();
    const [node] = await start('embedded', mailbox.env);
    for (const account of ['vera', 'ben']) await anonymous(node.url).ask('POST /email/password-reset', { account });
    await until(() => expect(mailbox.code('ben@example.org', 'reset')).toBeDefined());
    expect(mailbox.code('vera@example.org', 'reset')).toBeUndefined();
  });

  test('a pending security notice is sent, and no queued e-mail fails', async () => {
    const mailbox = await startMailbox();
    const [node] = await start('jobs', mailbox.env);
    // The recorded e-mails expire unsent. The notice and the invitation follow them in the two queues, so they have run by then.
    const ada = await signIn(node, 'ada');
    await ada.ask('POST /admin/import-invitations', { send: true });
    await until(() => expect(mailbox.textFor('olga@example.org')).toContain('An administrator reset the password'));
    await until(() => expect(mailbox.code('milton@example.org', 'reset')).toBeDefined());
    const metrics = await (await fetch(`${node.admin}/metrics`)).text();
    for (const queue of ['urgent_mail', 'bulk_mail']) expect(metrics).toContain(`hubbub_jobs_failures_total{queue="${queue}"} 0`);
  });

  test('a photo whose conversion failed gets its preview', async () => {
    needs('vips');
    const [node, { rooms }] = await start('jobs');
    const ben = await signIn(node, 'ben');
    const { events } = await ben.ask<Page>(`GET /rooms/${rooms.group}/messages`);
    const [photo] = events.flatMap((event) => messageOf(event)?.attachments ?? []);
    const converted = { attachment: { content_type: 'image/tiff', width: 48 }, preview_url: expect.any(String) };
    await until(async () => expect(await ben.files.info(photo!.id)).toMatchObject(converted));
  });

  test('an installation that an issuer set up needs an invitation, and no set-up', async () => {
    const [node] = await start('jobs');
    await node.kill();
    node.env.HUBBUB_AUTH_SIGNUP = 'auto';
    await node.run();
    expect(await (await fetch(`${node.url}/v1/server`)).json()).toMatchObject({ signup: 'invite', setup_required: false });
  });
});

describe.each(LEVEL_3_RELEASES)('release %s', (release) => {
  async function startWithPushes(): Promise<[HubbubNode, Manifest, MobilePush]> {
    needs('openssl');
    const service = new MobilePush();
    onTestFinished(() => service.stop());
    const [node, manifest] = await startOn(release, 'embedded', await service.start());
    onTestFinished(() => node.stop());
    return [node, manifest, service];
  }

  test('a token with data_only still receives data messages', async () => {
    const [node, { data_only_token, rooms }, service] = await startWithPushes();
    const phone: Phone = { payloads: [], attempts: [], refusals: [] };
    service.phones.set(data_only_token, phone);
    const ben = await signIn(node, 'ben');
    await ben.post(rooms.data_only, 'after the upgrade');
    await until(() => expect(phone.payloads[0]).toHaveProperty('android.data.body', 'after the upgrade'));
    expect(phone.payloads[0]).not.toHaveProperty('notification');
  });

  test('a claimed token leaves its owner when another user subscribes it', async () => {
    const [node, { push_tokens }] = await startWithPushes();
    const ben = await signIn(node, 'ben');
    await ben.ask('POST /push/subscriptions', { provider: 'fcm', token: push_tokens.fcm });
    const pia = await signIn(node, 'pia');
    expect(await pia.ask('GET /push/subscriptions')).toMatchObject({ subscriptions: [{ provider: 'apns' }] });
  });
});
