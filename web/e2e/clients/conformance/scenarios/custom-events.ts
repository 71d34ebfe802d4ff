// Scenarios with an application's own events, and with imported history.

import { strict as assert } from 'node:assert';
import { randomUUID } from 'node:crypto';
import type { MessageExtras } from '../cluster';
import type { DriverClient } from '../driver-process';
import { texts, type Scenario, type Scene } from '../scene';
import { expectPrefix } from '../transcript';
import { LONG_GAP } from './delivery';

/** The kind of the backend's signals that drivers report. */
const KIND = 'app.test';
/** Within the default burst. */
const SIGNAL_COUNT = 25;
const ORIGINAL_TIME = Date.UTC(2019, 2, 1);

interface Content extends MessageExtras {
  text: string;
}

const contentOf = ({ text, custom, imported, silent }: Content): Content =>
  JSON.parse(JSON.stringify({ text, custom, imported, silent })) as Content;

/** Checks the messages that the listener has received, and the same ones in history. */
async function expectContent(scene: Scene, client: DriverClient, room: string, expected: Content[]): Promise<void> {
  await scene.caughtUp(room);
  assert.deepEqual(client.eventsOf('message').map(contentOf), expected, 'the delivered messages');
  const { messages } = await client.call('history', { room, limit: Math.min(expected.length, 50) });
  assert.deepEqual(messages.map(contentOf), expected.slice(-messages.length), 'the messages in history');
  const delivered = client.transcript(room).slice(-messages.length);
  const times = (list: { at: number }[]): number[] => list.map(({ at }) => at);
  assert.deepEqual(times(messages), times(delivered), 'the times in history');
}

export const customEvents: Record<string, Scenario> = {
  async 'signals arrive in order with their sender'(scene) {
    const room = await scene.room();
    const sender = await scene.connect(scene.user, [room], { node: 0 });
    const receiver = await scene.connect(scene.peer, [room], { node: 1 });
    // A delivered message shows that both nodes follow the room.
    await scene.post(room, 'start');
    await scene.caughtUp();

    const moves = texts('“move”', SIGNAL_COUNT);
    const replies = await Promise.all(moves.map((data) => sender.call('signal', { room, kind: KIND, data })));
    assert.ok(replies.every(({ sent }) => sent));
    await scene.until('every signal', () => receiver.eventsOf('signal').length >= moves.length);
    await scene.cluster.request('POST', `/v1/server/rooms/${room}/signals`, { kind: KIND, data: 'backend' });
    for (const client of [sender, receiver]) {
      await scene.until("the backend's signal", () => client.eventsOf('signal').some(({ data }) => data === 'backend'));
    }

    const received = (client: DriverClient): object[] =>
      client.eventsOf('signal').map((each) => ({ room: each.room, user: each.user, kind: each.kind, data: each.data }));
    const fromBackend = { room, user: null, kind: KIND, data: 'backend' };
    const fromMember = moves.map((data) => ({ room, user: scene.user.id, kind: KIND, data }));
    expectPrefix("the receiver's signals", received(receiver), [...fromMember, fromBackend]);
    expectPrefix("the sender's signals", received(sender), [fromBackend]);
  },

  async 'refused signals are reported and delay no post'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const refusal = (code: string): Promise<boolean> =>
      scene.until(`the refusal ${code}`, () => client.eventsOf('refused').some((each) => each.code === code));
    scene.proxy.fromClient.add({
      name: 'refused a signal with a long delay',
      match: ({ signal }) => signal?.room === room,
      action: (_, socket) => socket.toClient({ error: { id: 0, code: 'rate_limited', message: 'injected', retry_after_ms: 600_000 } }),
    });

    await client.call('signal', { room: await scene.cluster.room(scene.peer), kind: KIND, data: '' });
    await refusal('forbidden');
    await client.call('signal', { room, kind: KIND, data: '' });
    await refusal('rate_limited');
    await scene.sendAll(client, room, texts('after the refusals', 3));
    assert.equal(scene.proxy.requests.filter(({ signal }) => signal).length, 2, 'a signal must not be sent again');
    assert.equal(scene.proxy.requests.filter(({ hello }) => hello).length, 1, 'a refusal must not end the connection');
  },

  async 'silent and custom-only messages are replayed'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const reward = (round: number): Content => ({ text: '', custom: { reward: { round } }, silent: true });
    const post = (content: Content): Promise<number> => scene.cluster.postRows(room, scene.peer, [{ ...content, key: randomUUID() }]);
    const own = { text: '', custom: { ready: true } };

    await client.call('send', { room, ...own });
    await post(reward(1));
    await scene.caughtUp();
    await scene.proxy.outage(() => post(reward(2)));
    await expectContent(scene, client, room, [own, reward(1), reward(2)]);

    await scene.proxy.outage(() => post(reward(3)).then(() => scene.post(room, ...texts('missed', LONG_GAP))));
    await scene.caughtUp();
    assert.deepEqual(contentOf(client.eventsOf('message')[3]!), reward(3), 'the message before a long gap');
  },

  async 'imported messages have their original time'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const importAt = (at: number): Promise<number> =>
      scene.cluster.postRows(room, scene.peer, [{ text: 'old', key: String(at), origin: { at } }]);

    await importAt(ORIGINAL_TIME);
    await scene.caughtUp();
    await scene.proxy.outage(() => importAt(ORIGINAL_TIME + 1));
    await scene.post(room, 'new');
    const old: Content = { text: 'old', imported: true };
    await expectContent(scene, client, room, [old, old, { text: 'new' }]);
    assert.equal(client.transcript(room)[0]!.at, ORIGINAL_TIME);
  },
};
