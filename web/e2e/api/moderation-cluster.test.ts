// Moderation settings changed on one node apply to the rooms of every node.
// @module-tag cluster

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Group } from '../src/group';
import { caller, workspaceWithChannel } from '../src/moderation';

test('rules and timeouts reach every node', async () => {
  const cluster = await Group.start(2);
  onTestFinished(() => cluster.stop());
  // Bounds how long a node may act on old rules.
  const eventually = <T>(read: () => Promise<T> | T) => expect.poll(read, { timeout: 45_000, interval: 200 });
  const api = new Api(cluster.urls[0]!);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  await eventually(() => cluster.status(0).match(/\b128\b/g)).toHaveLength(2);
  const { workspace, room } = await workspaceWithChannel(api, ann, [ben]);
  const rooms = [room];
  while (rooms.length < 10) rooms.push(await api.room(ann, 'channel', { name: `c${rooms.length}`, workspace }, [ben]));
  const [{ mod }, sender] = [caller(cluster.urls[1]!, ann.access), caller(cluster.urls[0]!, ben.access)];
  const everywhere = (text: string, result: string) =>
    eventually(() => Promise.all(rooms.map((each) => sender.post(each, text)))).toEqual(rooms.map(() => result));

  await everywhere('casino', 'ok');
  await mod.saveRules(workspace, [
    { name: 'Gambling', kind: 'words', action: 'block', values: ['casino'] },
    { name: 'Review', kind: 'words', action: 'flag', values: ['odd'] },
    { name: 'Fraud', kind: 'words', action: 'timeout', timeout_seconds: 3600, values: ['scam'] },
  ]);
  await everywhere('casino', 'forbidden: blocked by a moderation rule: Gambling');
  await Promise.all(rooms.map((each) => api.post(ben, each, 'odd')));
  await eventually(() => mod.reports(workspace)).toMatchObject({ open: rooms.length });
  expect(await sender.post(room, 'scam')).toBe('forbidden: you are timed out: Fraud');
  await everywhere('hello', 'forbidden: you are timed out: Fraud');
  await mod.liftSanction(workspace, ben.id);
  await everywhere('hello', 'ok');
});
