// Outbound requests behind a proxy with a private CA, and `config check --connect`.

import type { LinkPreviewResult } from '@hubbub/sdk';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { checkServices } from '../src/diagnostics';
import { EgressProxy } from '../src/egress-proxy';
import { serve } from '../src/identity/http';
import { HubbubNode } from '../src/node';
import { beforeAllWith } from '../src/tools';

const SECRET = 'canary-q7x-secret';
let proxy: EgressProxy;

beforeAllWith('openssl', async () => {
  proxy = await EgressProxy.start();
});
afterAll(() => proxy?.stop());

/** A service that gives these responses in turn, and then repeats the last. */
async function service(...replies: [status: number, body: string, type?: string][]) {
  const site = await serve((_, response) => {
    const [status, body, type = 'application/json'] = replies.length > 1 ? replies.shift()! : replies[0]!;
    response
      .writeHead(status, { 'content-type': type, 'retry-after': '0', etag: '"1"', 'content-length': Buffer.byteLength(body) })
      .end(body);
  });
  onTestFinished(site.close);
  return site.url;
}
const published = async (...replies: Parameters<typeof service>) => proxy.publish(await service(...replies));

const settings = (json: string, s3: string, model: string) => ({
  ...proxy.env,
  HUBBUB_FILES_S3_ENDPOINT: s3,
  HUBBUB_FILES_S3_BUCKET: 'files',
  HUBBUB_FILES_S3_ACCESS_KEY: 'key',
  HUBBUB_FILES_S3_SECRET: SECRET,
  HUBBUB_SEARCH_OPENSEARCH_URL: json,
  HUBBUB_SEARCH_OPENSEARCH_USERNAME: 'hubbub',
  HUBBUB_SEARCH_OPENSEARCH_PASSWORD: SECRET,
  HUBBUB_TRACE_OTLP: json,
  HUBBUB_TRACE_OTLP_SECRET: `authorization=Bearer ${SECRET}`,
  HUBBUB_LOG_SENTRY_DSN: `${json.replace('//', `//${SECRET}@`)}/1`,
  HUBBUB_ASSISTANT_URL: model,
  HUBBUB_ASSISTANT_MODEL: 'model',
  HUBBUB_ASSISTANT_KEY: SECRET,
});
const all = (result: unknown) => ({ files: result, search: result, traces: result, 'error reports': result, assistant: result });

test('every HTTP client uses the proxy and the one CA setting', async () => {
  const answer = 'data: {"choices":[{"delta":{"content":"OK"},"finish_reason":"stop"}]}\n\n';
  const env = settings(
    await published([200, '{}']),
    await published([200, '<ListBucketResult/>']),
    await published([200, answer, 'text/event-stream']),
  );
  const variants: Record<string, string>[] = [{}, { HUBBUB_OUTBOUND_CA_FILE: '' }, { NO_PROXY: '127.0.0.0/8' }];
  expect(await Promise.all(variants.map((variant) => checkServices({ ...env, ...variant })))).toEqual([
    all('ok'),
    all(expect.stringMatching(/UnknownIssuer.*outbound\.ca_file/)),
    all(expect.stringContaining('Connection refused')),
  ]);
});

test("a refusal keeps the service's code and description, without the secret", async () => {
  const json = await published([401, JSON.stringify({ error: { code: 'KeyExpired', message: `renew ${SECRET} today` } })]);
  const s3 = await published([403, `<Error><Code>KeyExpired</Code><Message>renew ${SECRET} today</Message></Error>`]);
  expect(await checkServices(settings(json, s3, json))).toEqual(all(expect.stringContaining('KeyExpired: renew [hidden] today; check ')));
});

test('OTLP retries only the statuses that its specification names', async () => {
  const after = async (status: number) => (await checkServices({ HUBBUB_TRACE_OTLP: await service([status, ''], [200, '{}']) })).traces;
  expect([await after(503), await after(500)]).toEqual(['ok', expect.stringContaining('HTTP 500')]);
});

async function previewer(allow: string) {
  const node = await HubbubNode.start([], { ...proxy.env, HUBBUB_PREVIEWS_ALLOW: allow });
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  proxy.requests.length = 0;
  return async (url: string) => {
    const { preview, reason } = await api.ask<LinkPreviewResult>('POST', '/v1/link-previews', ann, { url });
    return preview?.title ?? reason;
  };
}

test("the proxy gets a user's HTTPS URL by name, and a plain one by its approved address", async () => {
  const [preview, page] = [await previewer('127.0.0.1,::1'), await service([200, '<title>Page</title>', 'text/html'])];
  const [secure, plain] = [await proxy.publish(page, 'https://localhost'), await proxy.publish(page, 'http://localhost')];
  expect([await preview(secure), await preview(plain)]).toEqual(['Page', 'Page']);
  expect(proxy.requests).toEqual([`CONNECT ${new URL(secure).host}`, `GET ${plain.replace('localhost', '127.0.0.1')}/`]);
});

test('the proxy is never asked for a forbidden address, by name or after a redirect', async () => {
  const [preview, page] = [await previewer('127.0.0.2'), await service([200, '<title>Private</title>', 'text/html'])];
  const forbidden = await Promise.all(
    ['https://localhost', 'http://localhost', 'http://127.0.0.1'].map((host) => proxy.publish(page, host)),
  );
  const redirector = await serve((_, response) => response.writeHead(302, { location: forbidden[1] }).end());
  onTestFinished(redirector.close);
  const allowed = await proxy.publish(redirector.url, 'http://127.0.0.2');
  for (const url of [...forbidden, allowed]) expect(await preview(url)).toContain('not allowed');
  expect(proxy.requests).toEqual([`GET ${allowed}/`]);
});
