// Compares an incremental backup of unchanged files with a full one. BENCH_FILES and BENCH_FILE_KB set their number and size.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { FileClient } from '../src/files';
import { HubbubNode } from '../src/node';

const [FILES, FILE_KB] = [Number(process.env.BENCH_FILES ?? 500), Number(process.env.BENCH_FILE_KB ?? 2000)];
/** Stays within a user's rate limit for uploads. */
const FILES_PER_USER = 50;

test('a second backup', { timeout: 600_000 }, async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const [api, content] = [new Api(node.url), randomBytes(FILE_KB * 1000)];
  for (let left = FILES; left > 0; left -= FILES_PER_USER) {
    const user = await api.person('Ann');
    const [client, room] = [new FileClient(node.url, user), await api.room(user, 'group', {}, [])];
    for (let file = Math.min(left, FILES_PER_USER); file > 0; file--) await client.post(room, await client.upload(room, 'a.bin', content));
  }
  const timed = (...words: string[]) => {
    const started = performance.now();
    expect(JSON.parse(node.command(['backup', '--json', ...words]))).toMatchObject({ files: FILES });
    return Math.round(performance.now() - started);
  };
  for (const round of [1, 2, 3]) {
    const first = join(node.directory, `backup-${round}`);
    const [fullMs, incrementalMs] = [timed(first), timed(`${first}-next`, '--incremental', first)];
    console.log(JSON.stringify({ fullMs, incrementalMs, ratio: incrementalMs / fullMs, verifyMs: timed('verify', first) }));
  }
});
