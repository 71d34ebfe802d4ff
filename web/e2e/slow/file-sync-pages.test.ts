// A sync must read every page of a large folder, because a path that it misses looks deleted.

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { FolderClient, SyncedDirectory } from '../src/folder';
import { HubbubNode } from '../src/node';

test('a folder of several pages is synced whole', async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  // Two users, so that neither reaches the rate limit.
  const users = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(users[0]!, 'group', {}, users.slice(1));
  const remotes = users.map((user) => new FolderClient(node.url, user, room));
  for (let index = 0; index < 80; index++) {
    const remote = remotes[index % 2]!;
    const { file } = await remote.put(`${index}`, 'x');
    // Ignored paths fill the pages without being downloaded.
    for (let copy = 0; copy < 29; copy++) await remote.set(`.git/${index}-${copy}`, file);
  }
  expect(await remotes[0]!.ask('GET', '')).toHaveProperty('cursor');
  expect(await new SyncedDirectory(node.directory, remotes[0]!).sync()).toContain('files in sync: 80');
}, 600_000);
