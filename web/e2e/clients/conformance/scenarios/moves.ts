// Scenarios in which a client changes its node without the application noticing.

import { strict as assert } from 'node:assert';
import type { ProxySocket } from '../proxy-socket';
import { texts, type Scenario } from '../scene';

const CLOSE_DRAINING = 4000;
/** Longer than a scenario may wait, so a client with requests must skip it. */
const LONG_DELAY_MS = 600_000;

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
};
