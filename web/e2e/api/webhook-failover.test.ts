// Webhooks and API keys in a cluster.
// @module-tag cluster

import { ServerClient, type CreatedApiKey } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { LOOPBACK_WEBHOOKS, range } from '../src/backend';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { Receiver } from '../src/receiver';

test('the receiver gets every event in order although it was down and a node was killed', async () => {
  const [cluster, receiver] = [await Group.start(3, LOOPBACK_WEBHOOKS), await Receiver.start()];
  onTestFinished(() => cluster.stop().finally(() => receiver.stop()));
  await eventually(() => cluster.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)?.length).toBe(3);
  const { key, secret: apiKey } = JSON.parse(cluster.command(1, ['--json', 'apikey', 'create'])) as CreatedApiKey;
  const server = new ServerClient({ base: cluster.urls, apiKey, retries: 10 });
  const { id: user } = await server.upsertUser({ external_id: 'ann' });
  const { webhook, secret } = await server.webhooks.create({ url: receiver.url });
  receiver.secret = secret;
  const create = (from: number, to: number) =>
    Promise.all(range(from, to).map(async (n) => (await server.ensureRoom({ external_id: `room-${n}`, members: [user] })).id));
  const post = (rooms: string[], round: string) => {
    const messages = rooms.flatMap((room) => range(1, 5).map((n) => ({ room, user, text: `${round} ${n}` })));
    return eventually(async () => (await server.postBatch(messages, round)).failed).toBe(0);
  };
  const firstDeliveries = (rooms: string[]) => rooms.map((room) => [...new Set(receiver.seqs(room))]);

  const early = await create(1, 12);
  await post(early, 'healthy');
  await eventually(() => firstDeliveries(early)).toEqual(early.map(() => range(1, 6)));

  receiver.setDown(true);
  // These rooms have no stored cursor, and no event after the takeover that would draw attention to them.
  const late = await create(13, 24);
  await post([...early, ...late], 'receiver down');
  await eventually(async () => (await server.webhooks.deliveries(webhook.id)).some(({ error }) => error)).toBe(true);
  await Promise.all([post(early, 'node killed'), cluster.kill(0)]);
  await post(early, 'taken over');

  receiver.setDown(false);
  await eventually(() => firstDeliveries([...early, ...late])).toEqual([...early.map(() => range(1, 21)), ...late.map(() => range(1, 6))]);
  for (const room of early) expect((await server.room(room)).head).toBe(21);

  cluster.command(1, ['apikey', 'revoke', key.id]);
  // The manual promises 30 s.
  await eventually(() => new ServerClient({ base: cluster.urls[2]!, apiKey }).user(user).then(String, String), 45_000).toContain('revoked');
});
