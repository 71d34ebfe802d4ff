// A large upload that the node refuses gets its status through each proxy, and other users are still served.

import { once } from 'node:events';
import { createServer, type OutgoingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { Proxy, type Kind } from './proxy';

const BODY = Buffer.alloc(48 << 20);
const CHUNKED = { 'transfer-encoding': 'chunked' };
const FRAMINGS: [string, OutgoingHttpHeaders][] = [
  ['a length', { 'content-length': BODY.length }],
  ['Expect', { 'content-length': BODY.length, expect: '100-continue' }],
];

let node: HubbubNode, uploader: Person, other: Person, room: string;

/** Lists the node twice, as in a cluster. */
const withTwoServers = (config: string): string => config.replace(/^ *server 127\.0\.0\.1.*\n/gm, '$&$&');

function statusOf(url: string, headers: OutgoingHttpHeaders = {}, body?: Buffer): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { method: body ? 'POST' : 'GET', headers: { connection: 'keep-alive', ...headers } };
    const sent = request(url, { ...options, rejectUnauthorized: false, agent: false }, ({ statusCode }) => {
      resolve(statusCode);
      sent.destroy();
    }).on('error', reject);
    if (headers.expect) sent.once('continue', () => sent.end(body));
    else sent.end(body);
  });
}

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_EDGE_TRUSTED_PROXIES: '127.0.0.1', HUBBUB_FILES_FILE_BYTES_MAX: String(1 << 20) });
  const api = new Api(node.url);
  [uploader, other] = [await api.person('Ann Lee'), await api.person('Ben Okafor')];
  room = await api.room(uploader, 'group', {}, [other]);
});
afterAll(() => node?.stop());

describe.each<Kind>(['nginx', 'HAProxy'])('%s', (kind) => {
  let proxy: Proxy;
  beforeAll(async () => {
    proxy = await Proxy.start(kind, node, withTwoServers);
  });
  afterAll(() => proxy?.stop());

  async function expectRefusals(token: string, framing: OutgoingHttpHeaders, status: number): Promise<void> {
    const upload = () => statusOf(`${proxy.url}/v1/rooms/${room}/files?name=big`, { ...framing, authorization: `Bearer ${token}` }, BODY);
    const read = () => statusOf(`${proxy.url}/v1/me/storage`, { authorization: `Bearer ${other.access}` });
    for (let round = 0; round < 3; round++) expect(await Promise.all([upload(), read()])).toEqual([status, 200]);
    expect(await read()).toBe(200);
  }

  test.each(FRAMINGS)('an upload with %s and a bad token gets 401', (_, framing) => expectRefusals('expired', framing, 401));
  test.each(FRAMINGS)('an upload with %s over the size limit gets 413', (_, framing) => expectRefusals(uploader.access, framing, 413));
  test('a chunked upload with a bad token gets 401', () => expectRefusals('expired', CHUNKED, 401));
  test('a chunked upload gets 400, because the route needs a length', () => expectRefusals(uploader.access, CHUNKED, 400));
});

test('a few broken requests do not make nginx give up on the nodes', async () => {
  const upstream = createServer(({ method }, response) => (method === 'POST' ? response.destroy() : response.end())).listen(0, '127.0.0.1');
  onTestFinished(() => upstream.close().closeAllConnections());
  await once(upstream, 'listening');
  const url = `http://127.0.0.1:${(upstream.address() as AddressInfo).port}`;
  const proxy = await Proxy.start('nginx', { url, admin: url }, withTwoServers);
  onTestFinished(() => proxy.stop());
  for (let round = 0; round < 10; round++) expect(await statusOf(proxy.url, {}, Buffer.from('body'))).toBe(502);
  expect(await statusOf(proxy.url)).toBe(200);
});
