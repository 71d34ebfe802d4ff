// Scenarios in which a client changes its node without the application noticing.

import { strict as assert } from 'node:assert';
import { FaultProxy } from '../proxy';
import type { ProxySocket } from '../proxy-socket';
import { texts, type Scenario, type Scene } from '../scene';

const CLOSE_DRAINING = 4000;
/** Longer than a scenario may wait, so a client with requests must skip it. */
const LONG_DELAY_MS = 600_000;
/** A client that chooses at random passes each of them half of the time. */
const NAMED_MOVES = 6;

/** Asks the connected client to move to `origin`, and returns the nodes of its old and its next socket. */
async function move(scene: Scene, origin: (current: number) => string): Promise<{ from: number; to: number }> {
  const { sockets } = scene.proxy;
  const socket = await scene.until('a ready socket', () => sockets.find((each) => each.open && each.delivered.some(({ ready }) => ready)));
  const opened = sockets.length;
  socket.toClient({ reconnect: { delay_ms: 0, node: origin(socket.node) } });
  socket.close(CLOSE_DRAINING);
  const next = await scene.until('the next socket', () => sockets[opened]);
  return { from: socket.node, to: next.node };
}

export const moves: Record<string, Scenario> = {
  async 'requests in flight during a move'(scene) {
    const room = await scene.room();
    await scene.post(room, 'old');
    const client = await scene.connect(scene.user, [room]);
    let drained: ProxySocket | undefined;
    // A node does not read the requests that cross its `reconnect`.
    scene.proxy.fromClient.add({
      name: 'sent reconnect in place of a response',
      match: ({ post, history, messages }, socket) => (post ?? history ?? messages) && socket === (drained ??= socket),
      action({ post }, socket) {
        if (!post) return;
        socket.toClient({ reconnect: { delay_ms: LONG_DELAY_MS } });
        socket.close(CLOSE_DRAINING);
      },
    });
    const [page] = await Promise.all([client.call('history', { room, limit: 10 }), scene.sendAll(client, room, texts('moving', 3))]);
    assert.equal(page.messages[0]?.text, 'old');
  },

  async 'a move to a named node'(scene) {
    await scene.connect(scene.user, [await scene.room()]);
    const { urls } = scene.proxy;
    for (let turn = 0; turn < NAMED_MOVES; turn++) {
      const named = (current: number): number => (current + 1 + (turn % 2)) % urls.length;
      const { from, to } = await move(scene, (current) => urls[named(current)]!);
      assert.equal(to, named(from), 'the node after the move');
    }
  },

  async 'a move to an address that the application has not configured'(scene) {
    await scene.connect(scene.user, [await scene.room()]);
    const stranger = await FaultProxy.start(scene.cluster.urls);
    try {
      await move(scene, () => stranger.urls[0]!);
      assert.deepEqual([stranger.sockets.length, stranger.paths], [0, []], 'what reached that address');
    } finally {
      await stranger.stop();
    }
  },
};
