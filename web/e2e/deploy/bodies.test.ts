// nginx must pass a request on before it has the whole body, or an anonymous client could fill its disk.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Proxy } from './proxy';

test.each([{ 'content-length': 200 << 20 }, { 'transfer-encoding': 'chunked' }])(
  'the upstream can refuse an unfinished body with %o',
  async (headers) => {
    const upstream = createServer((_, response) => response.writeHead(413).end()).listen(0, '127.0.0.1');
    onTestFinished(() => upstream.close().closeAllConnections());
    await once(upstream, 'listening');
    const url = `http://127.0.0.1:${(upstream.address() as AddressInfo).port}`;
    const proxy = await Proxy.start('nginx', { url, admin: url });
    onTestFinished(() => proxy.stop());
    const upload = request(proxy.url, { method: 'POST', headers, rejectUnauthorized: false, agent: false });
    upload.write('the first bytes');
    const [response] = await once(upload, 'response');
    upload.destroy();
    expect(response.statusCode).toBe(413);
  },
);
