// Erasure finds a user's messages in every partition of the author index.

import { expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';

test('erasure reaches a user who joined several rooms late', async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const { server } = backend;
  const [regular, late] = [await backend.user(), await server.upsertUser({ external_id: 'late' })];
  const rooms = [await backend.room(regular), await backend.room(regular)];
  for (const room of [...rooms, ...rooms]) {
    await server.postBatch(range(1, 256).map(() => ({ room, user: regular.id, text: 'stays' })));
    await server.changeMembers(room, { add: [{ user: late.id }] });
    await server.post({ room, user: late.id, text: 'goes' });
  }

  const receipt = JSON.parse(backend.node.command(['user', 'delete', late.name, '--yes', '--json']));
  expect(receipt).toMatchObject({ messages: 4, rooms_left: 2 });
  for (const room of rooms) expect(await backend.texts(room)).toEqual(Array(512).fill('stays'));
});
