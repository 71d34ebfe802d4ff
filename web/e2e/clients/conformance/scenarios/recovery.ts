// Scenarios in which catching up is hard, or in which something has changed while the client was away.

import { strict as assert } from 'node:assert';
import type { DriverClient } from '../driver-process';
import { texts, type Scenario, type Scene } from '../scene';
import { LONG_GAP } from './delivery';

/** Four rooms of these fill a node's outbox twice. */
const LARGE_TEXT = 'word '.repeat(600);
const LARGE_BACKLOG = 200;
const FRUITLESS_CONNECTIONS_MAX = 8;
/** Far above any first retry. */
const BACKED_OFF_MS = 2_500;
const CARRIED_EVENTS_MAX = 60;

async function expectRemoved(scene: Scene, client: DriverClient, rooms: string[]): Promise<void> {
  const reported = (): string[] => client.eventsOf('removed').map(({ room }) => room);
  await scene.until('the removed events', () => reported().length >= rooms.length);
  assert.deepEqual(reported().sort(), [...rooms].sort());
}

/** Stops a client that has just connected, and returns its positions. */
async function savedPositions(scene: Scene): Promise<object> {
  const client = await scene.connect(scene.user);
  const { positions } = await client.call('positions', {});
  await client.call('stop', {});
  return positions;
}

export const recovery: Record<string, Scenario> = {
  async 'connections that gain nothing'(scene) {
    const room = await scene.room();
    await scene.connect(scene.user, [room]);
    let readyAt = Infinity;
    let gapMs = 0;
    const dropped = scene.proxy.fromServer.add({
      name: 'closed a socket right after ready',
      times: FRUITLESS_CONNECTIONS_MAX,
      match: ({ ready }) => ready,
      action(frame, socket) {
        gapMs = Date.now() - readyAt;
        readyAt = Date.now();
        if (gapMs > BACKED_OFF_MS) dropped.end();
        socket.toClient(frame);
        if (dropped.active) socket.close(1001);
      },
    });
    await scene.proxy.outage(() => Promise.resolve());
    await scene.until('the last reconnect', () => !dropped.active);
    assert.ok(gapMs > BACKED_OFF_MS, `the client came back after ${gapMs} ms`);
  },

  async 'a network that carries only small pages'(scene) {
    const room = await scene.room();
    await scene.connect(scene.user, [room]);
    scene.proxy.fromServer.add({
      name: 'dropped the socket at a large page',
      match: ({ history }) => history && history.events.length > CARRIED_EVENTS_MAX,
      action: (_, socket) => socket.drop(),
    });
    await scene.proxy.outage(() => scene.post(room, ...texts('missed', LONG_GAP)));
  },

  async 'a backlog that exceeds the outbox, from saved positions'(scene) {
    const rooms = await Promise.all([scene.room(), scene.room(), scene.room(), scene.room()]);
    const positions = await savedPositions(scene);
    for (const room of rooms) await scene.post(room, ...texts(LARGE_TEXT, LARGE_BACKLOG));
    const client = await scene.connect(scene.user, [], { positions });
    for (const room of rooms) scene.follow(client, room, 0);
    await scene.caughtUp();
    assert.ok(!scene.proxy.sockets.some(({ serverCloseCode }) => serverCloseCode === 4001), 'the node closed the client as slow');
  },

  async 'rooms that are lost while closed, connected and away'(scene) {
    const { cluster, user } = scene;
    const [closed, connected, away, deleted] = await Promise.all([scene.room(), scene.room(), scene.room(), scene.room(), scene.room()]);
    const positions = await savedPositions(scene);
    await cluster.setRole(closed, user, null);
    const client = await scene.connect(user, [], { positions });
    await expectRemoved(scene, client, [closed]);
    await cluster.setRole(connected, user, null);
    await expectRemoved(scene, client, [closed, connected]);
    await scene.proxy.outage(() =>
      Promise.all([cluster.setRole(away, user, null), cluster.request('DELETE', `/v1/server/rooms/${deleted}`)]),
    );
    await expectRemoved(scene, client, [closed, connected, away, deleted]);
  },

  async 'a JWT that is always refused'(scene) {
    const url = scene.proxy.serve(async (out) => void out.end(`${(await scene.cluster.jwt(scene.user)).slice(0, -9)}AAAAAAAAA`));
    assert.equal(await scene.failToConnect({ token_url: url }), 'unauthenticated');
    assert.equal(scene.proxy.responses.filter(({ path, status }) => path === '/v1/auth/exchange' && status === 401).length, 2);
  },

  async 'edits and reactions in history'(scene) {
    const { cluster, user, peer } = scene;
    const room = await scene.room();
    const last = await scene.post(room, 'changed', 'unchanged');
    const path = `/v1/rooms/${room}/messages/${last - 1}`;
    const [own, peers] = await Promise.all([cluster.accessToken(user), cluster.accessToken(peer)]);
    const react = (method: string, emoji: string, token: string): Promise<unknown> =>
      cluster.request(method, `${path}/reactions/${encodeURIComponent(emoji)}`, undefined, token);
    await cluster.request('PATCH', path, { text: 'edited' }, peers);
    for (const token of [own, peers]) await react('PUT', '👍', token);
    for (const method of ['PUT', 'DELETE']) await react(method, '🎉', own);
    const client = await scene.connect(user);
    const { messages } = await client.call('history', { room, limit: 10, details: true });
    assert.deepEqual(
      messages.map(({ text, edited, reactions }) => [
        text,
        edited,
        Object.entries(reactions!).map(([emoji, users]) => [emoji, users.sort()]),
      ]),
      [
        ['edited', true, [['👍', [user.id, peer.id].sort()]]],
        ['unchanged', false, []],
      ],
    );
  },
};

export const pausing: Record<string, Scenario> = {
  async 'a pause right after sends'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const after = await scene.cluster.head(room);
    const messages = texts('before the pause', 3);
    const replies = Promise.all(messages.map((text) => client.call('send', { room, text })));
    await client.call('pause', {});
    await scene.until('the end of the socket', () => scene.proxy.sockets.every(({ open }) => !open));
    await scene.expectStored(room, after, messages, await replies);
    await scene.post(room, 'during the pause');
    await client.call('resume', {});
  },
};
