// Scenarios without network faults: sign-in, sending, history, typing, read markers, and data from a newer server.

import { strict as assert } from 'node:assert';
import type { RoomState } from '@hubbub/sdk';
import type { Message } from '../cluster';
import type { ServerFrame } from '../frames';
import { respond } from '../proxy';
import { texts, type Scenario } from '../scene';

const AWKWARD_TEXTS = [
  'Grüße, 世界, مرحبا',
  '👩🏽‍🚀 𝄞 e\u0301',
  'a "quote", a \\ and\na second line',
  'line\u2028separator',
  '{"ok": {"id": 1}}',
];

export const basics: Record<string, Scenario> = {
  async 'password sign-in, sending and receiving'(scene) {
    const { user, peer } = scene;
    const room = await scene.room();
    await scene.post(room, 'before the first connection');
    const client = await scene.connect(user, [room], { credentials: { name: user.name, password: user.password } });
    await scene.connect(peer, [room]);
    await scene.sendAll(client, room, AWKWARD_TEXTS);
    await scene.post(room, ...AWKWARD_TEXTS);
    // More than a connection may have in flight.
    await scene.sendAll(client, room, texts('burst', 40));
    await scene.caughtUp();
    assert.ok(client.transcript(room)[0]!.at > 2 ** 32, 'times need more than 32 bits');
  },

  async 'history pages with edits and deletions'(scene) {
    const { cluster, user, peer } = scene;
    const room = await scene.room();
    await scene.post(room, ...texts('old', 30), ...AWKWARD_TEXTS);
    const posted = await cluster.messages(room);
    const token = await cluster.accessToken(peer);
    const path = (index: number): string => `/v1/rooms/${room}/messages/${posted[index]!.seq}`;
    const expected: (Message | null)[] = [...posted];
    // These events follow all messages, so the newest page of events holds no message and older pages depend on their marks.
    for (const [step, index] of [0, 0, 7, 12, 19, 20, 33, 34].entries()) {
      const text = `édition ${step}`;
      await cluster.request('PATCH', path(index), { text }, token);
      expected[index] = { ...posted[index]!, text };
    }
    for (const index of [1, 12, 25, 32]) {
      await cluster.request('DELETE', path(index), undefined, token);
      expected[index] = null;
    }

    const client = await scene.connect(user, [room]);
    const pages: Message[][] = [];
    for (let before: number | null | undefined; before !== null;) {
      const page = await client.call('history', { room, limit: 10, before });
      assert.ok(page.messages.length <= 10, 'a page exceeds its limit');
      assert.ok(page.before === null || page.before < (before ?? Infinity), '`before` must fall from page to page and end with null');
      pages.unshift(page.messages.map(({ seq, user, text, at }) => ({ seq, user, text, at })));
      before = page.before;
    }
    assert.deepEqual(pages.flat(), expected.filter(Boolean));
    await assert.rejects(client.call('history', { room: await cluster.room(peer), limit: 10 }), { code: 'not_found' });
  },

  async 'typing and read markers'(scene) {
    const { cluster, user, peer } = scene;
    const room = await scene.room();
    const [client, other] = await Promise.all([scene.connect(user, [room]), scene.connect(peer, [room])]);
    const lastTyping = (): boolean | undefined =>
      other.eventsOf('typing').findLast((each) => each.room === room && each.user === user.id)?.on;
    // Typing notices may be lost, so the user keeps typing.
    let typedAt = 0;
    await scene.until('a typing event', async () => {
      if (Date.now() - typedAt > 1_000) {
        typedAt = Date.now();
        await client.call('typing', { room, on: true });
      }
      return lastTyping();
    });
    await client.call('typing', { room, on: false });
    await scene.until('the end of typing', () => lastTyping() === false);

    const seq = await scene.post(room, 'first', 'second');
    await scene.post(room, 'left unread');
    await scene.caughtUp();
    await client.call('read', { room, seq });
    const marker = await scene.until('a read event', () => other.eventsOf('read').find((each) => each.user === user.id && each.seq > 1));
    assert.deepEqual([marker.room, marker.seq], [room, seq]);
    const token = await cluster.accessToken(user);
    const state = await scene.until('the stored read marker', async () => {
      const current = await cluster.request<RoomState>('GET', `/v1/rooms/${room}`, undefined, token);
      return current.read_seq === seq ? current : null;
    });
    assert.equal(state.read_ordinal, 2);
  },

  async 'unknown frames, fields and event kinds'(scene) {
    const { cluster, proxy, user, peer } = scene;
    const room = await scene.room();
    proxy.fromServer.add({
      name: 'added unknown frames and fields',
      match: () => true,
      action(frame, socket) {
        socket.toClient(fromNewerServer(frame) as ServerFrame);
        socket.toClient({ hologram: { room, seq: 1_000_000, layers: [{ depth: 0.5 }] } } as ServerFrame);
      },
    });
    proxy.http.add({
      name: 'added unknown fields to an HTTP response',
      match: ({ headers }) => headers['content-type']?.startsWith('application/json') && !headers['content-encoding'],
      action(response, out) {
        const body = fromNewerServer(JSON.parse(response.body.toString()), false);
        respond(out, { ...response, body: Buffer.from(JSON.stringify(body)) });
      },
    });
    const token = await cluster.accessToken(peer);
    const postAmongUnknownEvents = async (text: string): Promise<void> => {
      const path = `/v1/rooms/${room}/messages/${await scene.post(room, text)}`;
      await cluster.request('PUT', `${path}/reactions/${encodeURIComponent('👍')}`, undefined, token);
      await cluster.request('PUT', `${path}/pin`, undefined, token);
      await scene.post(room, `after ${text}`);
    };

    const client = await scene.connect(user, [room], { credentials: { name: user.name, password: user.password } });
    await postAmongUnknownEvents('live');
    await scene.caughtUp();
    await proxy.outage(() => postAmongUnknownEvents('missed'));
    await scene.sendAll(client, room, ['own']);
    await scene.caughtUp();
    const { messages } = await client.call('history', { room, limit: 50 });
    assert.deepEqual(
      messages.map(({ text }) => text),
      ['live', 'after live', 'missed', 'after missed', 'own'],
    );
    for (const kind of ['poll_opened', 'confetti']) assert.ok(JSON.stringify(proxy.delivered).includes(kind), `no ${kind} event was sent`);
  },
};

/** Adds a field to every record, and turns reactions and pins into event kinds that do not exist. A variant keeps its single key. */
function fromNewerServer(value: unknown, isVariant: boolean = true): unknown {
  if (Array.isArray(value)) return value.map((item) => fromNewerServer(item, false));
  if (value === null || typeof value !== 'object') return value;
  if (isVariant && 'react' in value) return { poll_opened: { text: 'not a message', options: [1, 2] } };
  if (isVariant && 'pin' in value) return 'confetti';
  const fields = Object.fromEntries(Object.entries(value).map(([key, field]) => [key, fromNewerServer(field, key === 'body')]));
  return isVariant ? fields : { added_later: { list: [1, null, 'two'], big: 2 ** 52 }, ...fields };
}
