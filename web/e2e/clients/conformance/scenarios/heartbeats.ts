// Scenarios for the heartbeats that a node sends from protocol level 5.

import { strict as assert } from 'node:assert';
import type { Scenario } from '../scene';

export const heartbeats: Record<string, Scenario> = {
  async 'heartbeats from the node'(scene) {
    const { proxy } = scene;
    const room = await scene.room();
    const client = await scene.connect(scene.user, [room]);
    for (const round of [1, 2]) {
      for (const socket of proxy.sockets) socket.toClient({ heartbeat: {} });
      await scene.until('an answer to the heartbeat', () => proxy.requests.filter(({ heartbeat }) => heartbeat).length >= round);
    }
    await scene.sendAll(client, room, ['after the heartbeats']);
    assert.ok(!proxy.delivered.some(({ error }) => error?.code === 'unknown_event'), 'the node refused the answer');
  },
};
