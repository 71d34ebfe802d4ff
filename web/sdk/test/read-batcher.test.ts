// How reads are combined, and what happens when a batch or a part of it fails.

import { afterEach, expect, test, vi } from 'vitest';
import { Client, ReadBatcher } from '../src';

afterEach(() => vi.unstubAllGlobals());

/** In a batch, the file `404` has that status. */
function setUp(batchStatus = 200, code?: string) {
  const requested: string[] = [];
  vi.stubGlobal('fetch', (url: string, init: { body?: string }) => {
    const { pathname } = new URL(url);
    requested.push(pathname);
    if (!init.body) return Promise.resolve(Response.json({ path: pathname }));
    const { paths } = JSON.parse(init.body) as { paths: string[] };
    const responses = paths.map((path) => ({ status: Number(path.slice(-3)), body: { path } }));
    return Promise.resolve(Response.json({ responses, code }, { status: batchStatus }));
  });
  const { auth } = new Client({ base: 'http://127.0.0.1' });
  vi.spyOn(auth, 'access').mockResolvedValue('token');
  return { requested, reads: new ReadBatcher(auth), file: (status: number) => auth.ask(`/v1/files/${status}`) };
}

test('each read gets its own result, and one with another error than 404 is repeated alone', async () => {
  const { requested, file } = setUp();
  expect(await Promise.allSettled([200, 404, 429].map(file))).toMatchObject([
    { value: { path: '/v1/files/200' } },
    { reason: { code: 'not_found' } },
    { value: { path: '/v1/files/429' } },
  ]);
  expect(requested).toEqual(['/v1/batch', '/v1/files/429']);
});

test('a batch that an overloaded server refuses is not repeated as single requests', async () => {
  const { requested, file } = setUp(429, 'rate_limited');
  const refused = { reason: { code: 'rate_limited' } };
  expect(await Promise.allSettled([200, 200].map(file))).toMatchObject([refused, refused]);
  expect(requested).toEqual(['/v1/batch']);
});

test('a hold collects reads across tasks, in batches of at most 100', async () => {
  const { requested, reads, file } = setUp();
  const release = reads.hold();
  const first = file(200);
  await new Promise((resolve) => setTimeout(resolve));
  release();
  await Promise.all([first, ...Array<number>(101).fill(200).map(file)]);
  expect(requested).toEqual(['/v1/batch', '/v1/batch']);
});
