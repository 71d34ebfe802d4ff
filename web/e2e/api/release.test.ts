// Released webhooks and export archives. The Rust tests in tests/release check the other stored data.

import { messageOf, ServerClient, type Page, type RoomState } from '@hubbub/sdk';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { LOOPBACK_WEBHOOKS } from '../src/backend';
import { runCommand } from '../src/command';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { Receiver } from '../src/receiver';
import { fixturePath, LEVEL_3_RELEASES, RELEASES, startOn } from '../src/release/fixture';

describe.each(RELEASES)('release %s', (release) => {
  test.each(['embedded', 'encrypted'])('a webhook in the %s data continues with its secret, and repeats nothing', async (archive) => {
    const [[node, { api_keys, webhook, rooms, users }], receiver] = await Promise.all([
      startOn(release, archive, LOOPBACK_WEBHOOKS),
      Receiver.start(),
    ]);
    onTestFinished(() => node.stop().finally(() => receiver.stop()));
    receiver.secret = webhook.secret;
    const server = new ServerClient({ base: node.url, apiKey: api_keys['api-key'] });
    await server.webhooks.update(webhook.id, { url: receiver.url });
    const { seq } = await server.post({ room: rooms.order, user: users.customer, text: 'after the upgrade' });
    await until(() => expect(receiver.seqs(rooms.order)).toEqual([seq]));
  });

  test('an export archive imports with its threads, reactions, pins and files', async () => {
    const node = await HubbubNode.start();
    onTestFinished(() => node.stop());
    const api = new Api(node.url);
    const owner = await api.person('Owner');
    const get = <T>(path: string): Promise<T> => api.ask<T>('GET', path, owner);
    await runCommand(node, ['import', fixturePath(release, 'archive.zip'), '--owner', owner.name, '--map', `ben=${owner.name}`]);
    const history = (name: string): Promise<Page> =>
      until(async () => {
        const { rooms } = await get<{ rooms: RoomState[] }>('/v1/rooms');
        return get<Page>(`/v1/rooms/${rooms.find(({ settings }) => settings.name === name)!.room}/messages?limit=200`);
      });

    const { events } = await history('general');
    const seqOf = (text: string): number | undefined => events.find((event) => messageOf(event)?.text === text)?.seq;
    const greeting = seqOf('Grüße, مرحبا, 東京, 👋\n**second line**');
    expect(events.map(({ body }) => body)).toEqual(
      expect.arrayContaining([
        { message: expect.objectContaining({ text: 'a typo', reply: greeting }) },
        { message: expect.objectContaining({ text: 'thread reply', thread: expect.objectContaining({ root: seqOf('thread root') }) }) },
        { react: { target: greeting, emoji: '👍', on: true } },
        { pin: { target: greeting, on: true } },
      ]),
    );
    expect(seqOf('deleted text')).toBeUndefined();

    const attachments = (await history('files')).events.flatMap((event) => messageOf(event)?.attachments ?? []);
    expect(attachments.map(({ name }) => name)).toEqual(['notes.txt', 'photo.png']);
    const { url } = await get<{ url: string }>(`/v1/files/${attachments[0]!.id}`);
    const lines = Array.from({ length: 2_600 }, (_, number) => `line ${number} of the attachment\n`);
    expect(await (await fetch(node.url + url)).text()).toBe(lines.join(''));
  });
});

describe.each(LEVEL_3_RELEASES)('release %s', (release) => {
  test.each(['embedded', 'encrypted'])('a webhook in the %s data still sends batches, and repeats nothing', async (archive) => {
    const [[node, { api_keys, batch_webhook, rooms, users }], receiver] = await Promise.all([
      startOn(release, archive, LOOPBACK_WEBHOOKS),
      Receiver.start(),
    ]);
    onTestFinished(() => node.stop().finally(() => receiver.stop()));
    receiver.secret = batch_webhook.secret;
    const server = new ServerClient({ base: node.url, apiKey: api_keys['api-key'] });
    await server.webhooks.update(batch_webhook.id, { url: receiver.url });
    const { seq } = await server.post({ room: rooms.batched, user: users.customer, text: 'after the upgrade' });
    await until(() => expect(receiver.accepted).toMatchObject([{ type: 'batch', data: { events: [{ data: { seq } }] } }]));
  });
});
