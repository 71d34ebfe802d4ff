// Measures the first encrypted message to 50 devices, and what encryption adds to later ones.

import { expect, onTestFinished, test } from 'vitest';
import { Backend, range } from '../src/backend';
import { KeyDevices } from '../src/key-device';

const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]!;

async function timed(work: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await work();
  return Math.round((performance.now() - started) * 10) / 10;
}

test('sending to 50 devices', { timeout: 300_000 }, async () => {
  const backend = await Backend.start({ HUBBUB_AUTH_DIRECTORY: 'all' });
  const devices = new KeyDevices(backend.server, [backend.node.url]);
  onTestFinished(() => devices.close().finally(() => backend.stop()));
  // The recipients are offline, because they share this process with the sender.
  for (const _ of range(1, 50)) (await devices.open()).client.connection.stop();
  const users = devices.all.map(({ user }) => user);
  const rows = [];
  for (const _ of range(1, 3)) {
    const sender = await devices.open();
    const [room, plainRoom] = [await devices.room(sender, ...users), await sender.client.create('group', {}, users)];
    const post = (id: string) => timed(() => sender.client.now(id, { post: { text: 'x'.repeat(100) } }));
    const first = await post(room);
    const later: [number, number][] = [];
    for (const _ of range(1, 50)) later.push([await post(room), await post(plainRoom)]);
    rows.push({ 'first ms': first, 'later ms': median(later.map(([ms]) => ms)), 'plaintext ms': median(later.map(([, ms]) => ms)) });
    expect(await devices.all[49]!.read(await sender.send(room, 'last'))).toBe('last');
  }
  console.table(rows);
});
