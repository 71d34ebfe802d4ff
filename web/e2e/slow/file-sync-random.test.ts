// Three directories get seeded random changes and sync at the same time. They must converge and keep all that no user removed.

import { renameSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { FolderClient, SyncedDirectory } from '../src/folder';
import { HubbubNode } from '../src/node';

const NAMES = ['a', 'b.txt', 'B.txt', 'd', 'd/a', 'd/e', 'd/e/f', 'g/h'];
const ROUNDS = 12;

test.each([1, 2])(
  'seed %i',
  async (seed) => {
    const node = await HubbubNode.start();
    onTestFinished(() => node.stop());
    const user = await new Api(node.url).person('Ann');
    const remote = new FolderClient(node.url, user, await new Api(node.url).room(user, 'group', {}, []));
    const directories = [1, 2, 3].map(() => new SyncedDirectory(node.directory, remote));
    const expected = new Set<string>();
    let state = seed;
    const pick = <T>(choices: T[]) => choices[(state = (state * 48_271) % 2_147_483_647) % choices.length]!;

    function change(directory: SyncedDirectory) {
      const [name, action] = [pick(NAMES), pick(['write', 'write', 'delete', 'rename'])];
      for (const [path, text] of Object.entries(directory.contents())) {
        if (!`${path}/`.startsWith(`${name}/`) && !name.startsWith(`${path}/`)) continue;
        expected.delete(text);
        rmSync(directory.path(path));
      }
      rmSync(directory.path(name), { recursive: true, force: true });
      if (action === 'delete') return;
      const source = pick(Object.keys(directory.contents()));
      directory.write({ [name]: `${state}` });
      if (action === 'rename' && source) renameSync(directory.path(source), directory.path(name));
      else expected.add(`${state}`);
    }

    for (let round = 0; round < ROUNDS; round++) {
      for (let count = 0; count < 6; count++) change(pick(directories));
      await Promise.allSettled(directories.map((directory) => directory.sync('--allow-mass-delete')));
    }
    for (const directory of [...directories, ...directories]) await directory.sync('--allow-mass-delete');
    const contents = await remote.contents();
    for (const directory of directories) expect(directory.contents()).toEqual(contents);
    expect(Object.values(contents)).toEqual(expect.arrayContaining([...expected]));
  },
  180_000,
);
