// A node dies with pushes in flight and with mentions that it has not processed.

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Group } from '../src/group';
import { LOOPBACK, subscribed, until } from '../src/notified';
import { PushService } from '../src/push-service';

const ROOMS = 20;

test('across a node kill, every mention is delivered or has a recorded reason', { timeout: 240_000 }, async () => {
  const [group, service] = await Promise.all([Group.start(3, LOOPBACK), PushService.start()]);
  onTestFinished(async () => {
    service.stop();
    await group.stop();
  });
  const [api, url] = [new Api(group.urls[0]!), group.urls[0]!];
  const [ann, ben, paused] = [await api.person('Ann'), await subscribed(url, service, 'Ben'), await subscribed(url, service, 'Cy')];
  await paused.notify.updatePreferences({ paused_until: Date.now() + 3_600_000 });
  const rooms = await Promise.all(Array.from({ length: ROOMS }, () => until(() => api.room(ann, 'group', {}, [ben, paused]))));
  const mentionAll = () =>
    Promise.all(rooms.map(async (room) => ({ room, seq: (await until(() => api.post(ann, room, `<@${ben.id}> <@${paused.id}>`))).seq })));

  service.hangs = true;
  const mentions = await mentionAll();
  await until(() => expect(ben.device.attempts.length).toBeGreaterThanOrEqual(ROOMS));
  mentions.push(...(await mentionAll()));
  await group.kill(1);
  service.recover();
  mentions.push(...(await mentionAll()));

  for (const { room, seq } of mentions) {
    await until(() => expect(ben.device.pushes).toContainEqual(expect.objectContaining({ type: 'message', room, seq })));
    await until(async () => expect(await ben.notify.explain(room, seq)).toMatchObject({ outcome: 'sent', recorded: true }));
    await until(async () => expect(await paused.notify.explain(room, seq)).toMatchObject({ reason: 'do_not_disturb', recorded: true }));
  }
  expect(paused.device.attempts).toEqual([]);
  expect((await ben.notify.activity({ limit: 200 })).items).toEqual(
    expect.arrayContaining(mentions.map((each) => expect.objectContaining(each))),
  );
});
