// Uploads through a proxy that limits the size of a request's body.

import { expect, test, vi } from 'vitest';
import { uploadResumably } from '../src/upload';
import { advance, newClient } from './fake-client';
import { FakeServer } from './fake-server';

const FILE_BYTES = 8 << 20;

async function upload(limit: number, refuse: () => Response): Promise<{ outcome: unknown; stored: number; refusals: number }> {
  const result = { outcome: undefined as unknown, stored: 0, refusals: 0 };
  vi.stubGlobal('fetch', async (_: string, { body }: RequestInit) => {
    const bytes = (body as Blob | undefined)?.size ?? 0;
    if (bytes > limit) {
      result.refusals++;
      return refuse();
    }
    result.stored += bytes;
    const headers = { location: '/v1/uploads/file', 'upload-offset': `${result.stored}`, 'upload-length': `${FILE_BYTES}` };
    return new Response(null, { status: 204, headers });
  });
  const slice = (start: number, end: number): object => ({ size: Math.min(end, FILE_BYTES) - start });
  const content = { size: FILE_BYTES, type: '', slice } as Blob;
  const settle = (outcome: unknown): unknown => (result.outcome = outcome);
  uploadResumably(newClient(new FakeServer()).auth, 'room', content, {}).then(settle, settle);
  while (!result.outcome) await advance(1_000);
  return result;
}

const page = (): Response => new Response('<h1>Too large</h1>', { status: 413 });
const reset = (): never => {
  throw new TypeError('the request failed');
};

test.each([
  ['1 MiB', 1 << 20, page, 1],
  ['100 kB', 100_000, page, 2],
  ['1 MiB whose refusal the page cannot read', 1 << 20, reset, 1],
])('a file passes a limit of %s', async (_, limit, refuse, refusals) => {
  expect(await upload(limit, refuse)).toEqual({ outcome: 'file', stored: FILE_BYTES, refusals });
});

test('the error names the proxy if no chunk passes', async () => {
  expect((await upload(1_000, page)).outcome).toMatchObject({ code: 'too_long', reason: 'proxy_limit' });
});

test("the node's own refusal is final", async () => {
  const problem = (): Response =>
    Response.json({ code: 'too_long' }, { status: 413, headers: { 'content-type': 'application/problem+json' } });
  expect(await upload(1_000, problem)).toMatchObject({ outcome: { code: 'too_long' }, refusals: 1 });
});
