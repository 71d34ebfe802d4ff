// Scenarios in which a client's requests or their responses are lost or refused.

import { strict as assert } from 'node:assert';
import type { ErrorCode } from '@hubbub/sdk';
import { CommandError } from '../driver-process';
import { carries } from '../frames';
import { texts, type Scenario } from '../scene';

const RETRY_AFTER_MS = 1_500;
/** Timers may fire slightly early. */
const TIMER_TOLERANCE_MS = 50;

export const sends: Record<string, Scenario> = {
  async 'lost acknowledgements'(scene) {
    const { fromServer } = scene.proxy;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const lost = fromServer.add({
      name: 'lost an acknowledgement with its socket',
      times: 2,
      match: ({ ok }) => ok?.room === room && ok.seq,
      action: (_, socket) => socket.drop(),
    });
    for (const round of [1, 2]) await scene.sendAll(client, room, texts(`round ${round} pipelined`, 8));
    await scene.happened(lost, 2);
  },

  async 'a send that only its event confirms'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const lost = scene.proxy.fromServer.add({ name: 'lost an acknowledgement', match: ({ ok }) => ok?.room === room && ok.seq });
    await scene.sendAll(client, room, ['confirmed by its event']);
    await scene.happened(lost);
  },

  async 'lost requests'(scene) {
    const { proxy } = scene;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    for (const text of ['pipelined 1', 'pipelined 4']) {
      proxy.fromClient.add({
        name: `lost "${text}" with its socket`,
        times: 1,
        match: ({ post }) => post?.text === text,
        action: (_, socket) => socket.drop(),
      });
    }
    await scene.sendAll(client, room, texts('pipelined', 8));

    const [after, offline] = [await scene.cluster.head(room), texts('sent while offline', 3)];
    const replies = await proxy.outage(async () => {
      const pending = Promise.all(offline.map((text) => client.call('send', { room, text })));
      pending.catch(() => {});
      await scene.post(room, 'posted meanwhile');
      return { pending };
    });
    await scene.expectStored(room, after, offline, await replies.pending);
  },

  async 'an unknown outcome'(scene) {
    const { proxy } = scene;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    // The message is stored, but without its event the client can learn that only by sending it again.
    const wasResent = (): boolean => proxy.requests.filter(({ post }) => post).length > 1;
    const withheld = proxy.fromServer.add({ name: 'withheld the event', match: (frame) => carries(frame, room) && !wasResent() });
    proxy.fromServer.add({
      name: 'replaced an acknowledgement with an error',
      times: 1,
      match: ({ ok }) => ok?.room === room && ok.seq,
      action: ({ ok }, socket) => socket.toClient({ error: { id: ok!.id, code: 'unavailable', message: 'injected' } }),
    });
    await scene.sendAll(client, room, ['stored at the first attempt']);
    withheld.end();
    await scene.post(room, 'reveals the hole');
  },

  async 'temporary errors and their delay'(scene) {
    const { proxy } = scene;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    const attempts: { at: number; socket: unknown }[] = [];
    proxy.fromClient.add({
      name: 'refused a send with a delay',
      times: 1,
      match: ({ post }, socket) => post?.text === 'limited' && attempts.push({ at: performance.now(), socket }),
      action: ({ post }, socket) =>
        socket.toClient({ error: { id: post!.id, code: 'rate_limited', message: 'injected', retry_after_ms: RETRY_AFTER_MS } }),
    });
    proxy.fromClient.add({
      name: 'refused the resend',
      times: 1,
      match: ({ post }, socket) => post?.text === 'limited' && attempts.push({ at: performance.now(), socket }),
      action: ({ post }, socket) => socket.toClient({ error: { id: post!.id, code: 'busy', message: 'injected' } }),
    });
    await scene.sendAll(client, room, ['limited']);
    const [first, second] = attempts;
    const waitedMs = Math.round(second!.at - first!.at);
    assert.ok(second!.socket !== first!.socket || waitedMs >= RETRY_AFTER_MS - TIMER_TOLERANCE_MS, `resent after only ${waitedMs} ms`);
  },

  async 'a temporary error among pipelined sends'(scene) {
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    // The later sends reach the server first, unless they wait or name their predecessor.
    scene.proxy.fromClient.add({
      name: 'refused one of several sends',
      times: 1,
      match: ({ post }) => post?.text === 'pipelined 2',
      action: ({ post }, socket) => socket.toClient({ error: { id: post!.id, code: 'busy', message: 'injected' } }),
    });
    await scene.sendAll(client, room, texts('pipelined', 5));
  },

  async 'permanent errors'(scene) {
    const { cluster, proxy } = scene;
    const [room, foreign] = await Promise.all([scene.room(), cluster.room(scene.peer)]);
    const client = await scene.connect(scene.user, [room]);
    proxy.fromClient.add({
      name: 'refused a send with an unknown code',
      match: ({ post }) => post?.text === 'refused',
      action: ({ post }, socket) => socket.toClient({ error: { id: post!.id, code: 'added_later' as ErrorCode, message: 'injected' } }),
    });
    const send = (text: string, to: string = room): Promise<{ seq: number } | string> =>
      client
        .call('send', { room: to, text })
        .catch((error: unknown) => (error instanceof CommandError ? error.code : Promise.reject(error)));
    const after = await cluster.head(room);
    const results = await Promise.all([
      send('first'),
      send('x'.repeat(20_000)),
      send('second'),
      send('not a member', foreign),
      send('refused'),
      send('third'),
    ]);
    assert.deepEqual(
      results.map((result) => (typeof result === 'string' ? result : 'ok')),
      ['ok', 'too_long', 'ok', 'not_found', 'added_later', 'ok'],
    );
    const stored = results.filter((result) => typeof result !== 'string');
    await scene.expectStored(room, after, ['first', 'second', 'third'], stored);
  },
};
