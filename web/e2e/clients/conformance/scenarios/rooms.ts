// Scenarios about where delivery starts in a room that the user joins after the client's first connection.

import type { DriverClient } from '../driver-process';
import { carries, liveEvents } from '../frames';
import { texts, type Scenario, type Scene } from '../scene';

/** A room without the user, whose history is longer than a page. */
async function oldRoom(scene: Scene): Promise<string> {
  const room = await scene.cluster.room(scene.peer);
  await scene.post(room, ...texts('before joining', 210));
  return room;
}

/** Adds the user and posts. The role change is a later `member` event, which a client could mistake for the join. */
async function join(scene: Scene, client: DriverClient, room: string, messages: number): Promise<void> {
  scene.follow(client, room, await scene.cluster.setRole(room, scene.user, 'member'));
  await scene.post(room, ...texts('after joining', messages));
  await scene.cluster.setRole(room, scene.user, 'moderator');
  await scene.post(room, 'after the role change');
}

async function create(scene: Scene, client: DriverClient): Promise<string> {
  const room = await scene.room();
  scene.follow(client, room, 0);
  await scene.post(room, ...texts('in a new room', 3));
  return room;
}

export const rooms: Record<string, Scenario> = {
  async 'new rooms while connected'(scene) {
    const old = await oldRoom(scene);
    const client = await scene.connect(scene.user);
    await Promise.all([create(scene, client), create(scene, client), join(scene, client, old, 3)]);
  },

  async 'a new room that is announced late'(scene) {
    const { cluster, proxy } = scene;
    const old = await oldRoom(scene);
    const client = await scene.connect(scene.user);
    const announcements = new Map<string, (head: number) => void>();
    const held = proxy.fromServer.add({
      name: 'held a room frame',
      match: ({ room }) => room,
      action: ({ room }, socket) => announcements.set(room!.room, (head) => socket.toClient({ room: { ...room!, head } })),
    });
    const announce = async (room: string): Promise<void> => {
      const send = await scene.until('the room frame', () => announcements.get(room));
      send(await cluster.head(room));
    };

    // The frame's head is past the first messages, which are never sent live.
    const lost = proxy.fromServer.add({ name: 'withheld the first events', match: (frame) => liveEvents(frame).length > 0 });
    const room = await scene.room();
    scene.follow(client, room, 0);
    await scene.until('the room frame', () => announcements.has(room));
    const last = await scene.post(room, ...texts('in a new room', 3));
    await scene.until('the last withheld event', () => lost.hits.flatMap(liveEvents).some(({ seq }) => seq === last));
    lost.end();
    await announce(room);
    await scene.caughtUp();

    // Events overtake the frame.
    await join(scene, client, old, 3);
    await scene.post(old, 'ahead of the room frame');
    await scene.until('an event ahead of the room frame', () => proxy.delivered.some((frame) => carries(frame, old)));
    held.end();
    await announce(old);
  },

  async 'new rooms while away'(scene) {
    const { cluster, user } = scene;
    const [old, former] = await Promise.all([oldRoom(scene), scene.room()]);
    await scene.post(former, 'during an earlier membership');
    await cluster.setRole(former, user, null);
    await scene.post(former, 'after leaving');
    const client = await scene.connect(user);
    // In the old room, the join lies more than a page below the head.
    await scene.proxy.outage(() => Promise.all([create(scene, client), join(scene, client, old, 210), join(scene, client, former, 3)]));
  },

  async 'removal from a room and return to it'(scene) {
    const { cluster, user } = scene;
    const room = await scene.room();
    const client = await scene.connect(user);
    const transcript = scene.follow(client, room, 0);
    await scene.post(room, 'as a member');
    await scene.caughtUp();
    const removed = await cluster.setRole(room, user, null);
    transcript.exclude(removed, await scene.post(room, ...texts('while removed', 3)));
    await cluster.setRole(room, user, 'member');
    await scene.post(room, 'as a member again');
  },
};
