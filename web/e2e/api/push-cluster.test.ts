// A room's owner holds the pushes of active users, whose attention reports arrive through other nodes.
// @module-tag cluster

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { range } from '../src/backend';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { LOOPBACK, notificationsOf, subscribed, until, type Notified } from '../src/notified';
import { PushService } from '../src/push-service';
import { untilBalanced } from '../src/search';

/** Without a notice, a room's owner releases a push only when the last report lapses, after 90 s. */
const RELAYED_MS = 30_000;

const keys = (messages: { room: string; seq: number }[]) => messages.map(({ room, seq }) => `${room}/${seq}`).sort();
const pushed = ({ device }: Notified) => keys(device.pushes.filter(({ type }) => type === 'message'));

test('held pushes are sent once when their user leaves through another node, and survive a killed node', async () => {
  const [cluster, service] = [await Group.start(3, LOOPBACK), await PushService.start()];
  onTestFinished(() => cluster.stop().finally(() => service.stop()));
  const api = new Api(cluster.urls[1]!);
  const author = await api.person('Ann');
  // A slot that moves can repeat a push.
  await untilBalanced(api, author);
  await eventually(() => cluster.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)?.length).toBe(3);
  const users = await Promise.all(cluster.urls.map((url) => subscribed(url, service, 'Ben')));
  // This member is never active, so their push shows that a room's owner has decided on a message.
  const absent = await subscribed(cluster.urls[1]!, service, 'Cy');
  const rooms = await Promise.all(range(1, 9).map((n) => api.room(author, 'group', { name: `Room ${n}` }, [...users, absent])));
  const report = (active: boolean, node: (index: number) => number) =>
    Promise.all(users.map((user, index) => until(() => notificationsOf(cluster.urls[node(index)]!, user).reportAttention(active))));
  async function postEverywhere() {
    const messages = await Promise.all(rooms.map(async (room) => ({ room, ...(await api.post(author, room, 'hello')) })));
    await eventually(() => pushed(absent)).toEqual(expect.arrayContaining(keys(messages)));
    return messages;
  }

  await report(true, (index) => index);
  const [read, unread] = [await postEverywhere(), await postEverywhere()];
  for (const user of users) {
    await Promise.all(read.map(({ room, seq, ordinal }) => api.ask('PUT', `/v1/rooms/${room}/read`, user, { seq, ordinal })));
  }
  expect(users.flatMap(pushed)).toEqual([]);
  await report(false, (index) => (index + 1) % 3);
  await eventually(() => users.map(pushed), RELAYED_MS).toEqual(users.map(() => keys(unread)));

  await report(true, (index) => index);
  const held = await postEverywhere();
  expect(users.map(pushed)).toEqual(users.map(() => keys(unread)));
  await cluster.kill(0);
  for (const room of rooms) await until(() => api.texts(author, room));
  await report(false, (index) => 1 + (index % 2));
  // A push that the killed node had sent but not recorded can arrive twice.
  const distinct = (user: Notified) => [...new Set(pushed(user))];
  await eventually(() => users.map(distinct), RELAYED_MS).toEqual(users.map(() => keys([...unread, ...held])));
  const later = await postEverywhere();
  await eventually(() => users.map(distinct)).toEqual(users.map(() => keys([...unread, ...held, ...later])));
});

test('any node decides for an open page about a new message, and any node explains it', async () => {
  const cluster = await Group.start(3, LOOPBACK);
  onTestFinished(() => cluster.stop());
  const api = new Api(cluster.urls[0]!);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  await untilBalanced(api, ann);
  const room = await api.room(ann, 'group', { name: 'Team' }, [ben]);
  for (const [index, url] of cluster.urls.entries()) {
    const { seq } = await api.post(ann, room, `hello ${index}`);
    expect(await notificationsOf(url, ben).alert(room, { seq, notification: true })).toMatchObject({ show: true, body: `hello ${index}` });
    expect(await notificationsOf(cluster.urls[(index + 1) % 3]!, ben).explain(room, seq)).toMatchObject({ outcome: 'sent' });
  }
});
