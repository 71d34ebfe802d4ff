// The scenario in which a node is killed under traffic. All languages share one kill.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Scenario, Scene } from '../scene';

const VICTIM = 2;
/** With this many rooms, the victim is likely to own some and not others. */
const ROOMS = 6;
const ROUNDS_BEFORE_AND_AFTER = 3;
/** Keeps the backlog of a disconnected client within any reasonable bound on queued sends. */
const ROUNDS_MAX = 12;
const ROUND_MS = 100;
const CLOSE_ABNORMAL = 1006;

export class NodeKill {
  /** One promise for each participant, which resolves when it has traffic flowing or has failed. */
  private readonly prepared: Promise<void>[] = [];
  private killed?: Promise<void>;

  /** Every participant must call this before the first of them is connected. */
  participate(run: (scenario: Scenario) => Promise<void>): Promise<void> {
    const { promise, resolve: release } = Promise.withResolvers<void>();
    this.prepared.push(promise);
    return run((scene) => this.scenario(scene, release)).finally(release);
  }

  private async scenario(scene: Scene, release: () => void): Promise<void> {
    const { cluster, proxy } = scene;
    const rooms = await Promise.all(Array.from({ length: ROOMS }, () => scene.room()));
    const client = await scene.connect(scene.user, rooms, { node: VICTIM });
    const onVictim = (): boolean => proxy.sockets.some(({ node, open, delivered }) => node === VICTIM && open && delivered.length > 0);
    const failedOver = (): boolean =>
      proxy.sockets.some(({ node, serverCloseCode }) => node === VICTIM && serverCloseCode === CLOSE_ABNORMAL) &&
      proxy.sockets.some(({ node, open, delivered }) => node !== VICTIM && open && delivered.some(({ ready }) => ready));
    // A client may choose among its addresses at random, or move on after a slow handshake.
    await scene.until('a connection to the victim', () => {
      for (const socket of proxy.sockets) if (socket.node !== VICTIM) socket.drop();
      return onVictim();
    });

    const sent: string[] = [];
    const replies = rooms.map((): Promise<{ seq: number }>[] => []);
    const sendRound = (): void => {
      const text = `own ${sent.length + 1}`;
      sent.push(text);
      for (const [index, room] of rooms.entries()) {
        const reply = client.call('send', { room, text });
        // The rejection is reported when the replies are awaited.
        reply.catch(() => {});
        replies[index]!.push(reply);
      }
    };
    const round = async (): Promise<void> => {
      sendRound();
      await Promise.all([sleep(ROUND_MS), ...rooms.map((room) => scene.post(room, `peer ${sent.length}`))]);
    };

    for (let count = 0; count < ROUNDS_BEFORE_AND_AFTER; count++) await round();
    release();
    await Promise.all(this.prepared);
    sendRound();
    // The kill comes when the first of these sends is confirmed, while the others are in flight.
    this.killed ??= Promise.race(replies.map((each) => each.at(-1)!.catch(() => {}))).then(() => cluster.kill(VICTIM));
    await Promise.all([round(), this.killed]);
    await scene.until('the failover to another node', async () => {
      if (sent.length < ROUNDS_MAX) await round();
      return failedOver();
    });
    for (let count = 0; count < ROUNDS_BEFORE_AND_AFTER; count++) await round();
    for (const [index, room] of rooms.entries()) await scene.expectStored(room, 0, sent, await Promise.all(replies[index]!));
  }
}
