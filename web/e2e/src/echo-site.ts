// A site of another origin, on which tests embed the <hubbub-chat> element under a strict Content Security Policy.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface EchoSite {
  origin: string;
  close(): void;
}

/** The site responds with the `body` of its query, so that it serves both pages and tokens. The node may start later. */
export async function startEchoSite(nodeUrl: () => string): Promise<EchoSite> {
  const server = createServer((request, response) => {
    const policy = `default-src 'self' ${nodeUrl()} ${nodeUrl().replace('http', 'ws')}; require-trusted-types-for 'script'`;
    response.writeHead(200, { 'content-type': 'text/html; charset=utf-8', 'content-security-policy': policy });
    response.end(new URL(request.url!, 'http://127.0.0.1').searchParams.get('body'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => void server.close() };
}
