// Scenarios in which messages are edited, deleted and reacted to.

import assert from 'node:assert/strict';
import type { Event } from '@hubbub/sdk';
import type { User } from '../cluster';
import type { DriverClient, DriverEvent } from '../driver-process';
import { texts, type Scenario, type Scene } from '../scene';
import { expectPrefix } from '../transcript';
import { LONG_GAP } from './delivery';

/** The fields that a driver reports for each kind of event, besides `room`, `seq`, `user` and `at`. */
const FIELDS: Record<string, string[]> = {
  message: ['text'],
  edit: ['target', 'text'],
  edit_custom: ['target', 'custom'],
  delete: ['target'],
  react: ['target', 'emoji', 'on'],
};

type Report = Record<string, unknown>;

function reportsOf(reported: Report): Report[] {
  const fields = FIELDS[String(reported.event)];
  return fields ? [Object.fromEntries(['event', 'room', 'seq', 'user', 'at', ...fields].map((key) => [key, reported[key]]))] : [];
}

const storedReports = ({ body, ...header }: Event): Report[] =>
  typeof body === 'string' ? [] : Object.entries(body).flatMap(([event, fields]) => reportsOf({ ...header, event, ...fields }));

/** Changes arrive live, on resume and from history, in one order with the messages. */
async function changeAcrossOutages(scene: Scene, client: DriverClient, room: string): Promise<void> {
  const { cluster, proxy, peer } = scene;
  const token = await cluster.accessToken(peer);
  const after = await scene.post(room, ...texts('target', 4));
  // A message that is deleted before its delivery is never delivered.
  await scene.caughtUp();
  const [kept, ...doomed] = (await cluster.messages(room)).slice(-4).map(({ seq }) => `/v1/rooms/${room}/messages/${seq}`);
  const reaction = `${kept}/reactions/${encodeURIComponent('👍')}`;

  const change = async (round: string): Promise<void> => {
    await cluster.request('PATCH', kept!, { text: `édition ${round}` }, token);
    await cluster.request('PUT', reaction, undefined, token);
    await scene.post(room, round);
    await cluster.request('PATCH', kept!, { custom: { round } }, token);
    await cluster.request('DELETE', reaction, undefined, token);
    await cluster.request('DELETE', doomed.pop()!, undefined, token);
  };
  const isLater = (each: DriverEvent): boolean => 'seq' in each && each.seq > after;
  const expectDelivered = async (): Promise<void> => {
    const expected = (await cluster.events(room, after)).flatMap(storedReports);
    await scene.until('every change', () => {
      const delivered = client.events.filter(isLater).flatMap((each) => reportsOf({ ...each }));
      expectPrefix('the messages and changes', delivered, expected);
      return delivered.length === expected.length;
    });
  };

  await change('live');
  await expectDelivered();
  await proxy.outage(() => change('missed'));
  await expectDelivered();
  await proxy.outage(() => change('in a long gap').then(() => scene.post(room, ...texts('missed', LONG_GAP))));
  await expectDelivered();
}

export const changes: Record<string, Scenario> = {
  async 'edits, deletions and reactions for a member'(scene) {
    const room = await scene.room();
    await changeAcrossOutages(scene, await scene.connect(scene.user, [room], { changes: true }), room);
  },

  async 'a popular message has totals, and its reactions are paged'(scene) {
    const { cluster, user } = scene;
    const crowd = await Promise.all(Array.from({ length: 24 }, () => cluster.user()));
    const room = await cluster.room(user, crowd);
    const seq = await cluster.post(room, user, 'popular');
    const react = async (who: User, emoji: string): Promise<unknown> =>
      cluster.request(
        'PUT',
        `/v1/rooms/${room}/messages/${seq}/reactions/${encodeURIComponent(emoji)}`,
        undefined,
        await cluster.accessToken(who),
      );
    await Promise.all(crowd.map((who) => react(who, '👍')));
    for (const emoji of ['👍', '🎉']) await react(user, emoji);
    const client = await scene.connect(user);
    const { counts, reactions } = (await client.call('history', { room, limit: 1, details: true })).messages[0]!;
    assert.deepEqual(counts, { '👍': 25, '🎉': 1 });
    assert.deepEqual([reactions!['👍']!.length, reactions!['👍']!.at(-1)], [21, user.id]);
    const { users } = await client.call('reactors', { room, seq, emoji: '👍' });
    assert.deepEqual(users.toSorted(), [user, ...crowd].map(({ id }) => id).toSorted());
  },

  async 'a gap is fetched from a node that does not know totals'(scene) {
    const room = await scene.room();
    scene.proxy.fromClient.add({
      name: 'refused totals like a 0.6.0 node',
      match: ({ history }) => history?.totals,
      action: ({ history }, socket) => socket.toClient({ error: { id: history!.id, code: 'bad_request', message: 'injected' } }),
    });
    await changeAcrossOutages(scene, await scene.connect(scene.user, [room], { changes: true }), room);
  },

  async 'edits, deletions and reactions for a viewer'(scene) {
    const room = await scene.cluster.room(scene.peer);
    await scene.cluster.setAccess(room, { viewers: 'anyone' });
    const client = await scene.connect(null, [room], { changes: true });
    await client.call('subscribe', { room });
    await changeAcrossOutages(scene, client, room);
  },
};
