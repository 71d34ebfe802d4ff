// Measures `hubbub files sync` on many small files. FILES sets their number.

import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { FolderClient, SyncedDirectory } from '../src/folder';
import { HubbubNode } from '../src/node';

const FILES = Number(process.env.FILES ?? 500);

test('sync of small files', async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const user = await new Api(node.url).person('Ann');
  const remote = new FolderClient(node.url, user, await new Api(node.url).room(user, 'group', {}, []));
  const [source, copy] = [new SyncedDirectory(node.directory, remote), new SyncedDirectory(node.directory, remote)];
  for (let index = 0; index < FILES; index++) source.write({ [`${index % 20}/${index}.txt`]: String(index).padEnd(4096) });
  for (const [label, directory] of Object.entries({ upload: source, download: copy, unchanged: source })) {
    const started = Date.now();
    await directory.sync();
    console.log(`${label}, ${FILES} files of 4 KiB: ${Date.now() - started} ms`);
  }
  expect(copy.contents()).toEqual(source.contents());
}, 600_000);
