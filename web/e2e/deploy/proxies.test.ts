// Each proxy of deploy/proxy in front of a real node, over TLS as people have it.

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Api } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { Proxy, TRUST_PROXY, type Kind } from './proxy';

let node: HubbubNode, browser: Browser;

beforeAll(async () => {
  // The node's program gets it from here.
  process.env.HUBBUB_EDGE_TRUSTED_PROXIES = '127.0.0.1';
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser(TRUST_PROXY, { serviceWorkers: true })]);
});
afterAll(async () => { await browser?.close(); await node?.stop(); });

describe.each<Kind>(['nginx', 'HAProxy'])('%s', (kind) => {
  test('two people chat through it, and their log-ins are kept as over TLS', async () => {
    const proxy = await Proxy.start(kind, node);
    try {
      const api = new Api(node.url);
      const [ann, ben] = [await api.person('Ann Lee'), await api.person('Ben Okafor')];
      const room = await api.room(ann, 'group', { name: `Behind ${kind}` }, [ben]);
      const [a, b] = await Promise.all([ann, ben].map((person) => Tab.signedIn(browser, proxy.url, person))) as [Tab, Tab];
      await Promise.all([a.enter(room), b.enter(room)]);
      await a.say(`Do you hear me through ${kind}?`);
      await b.message(`Do you hear me through ${kind}?`).waitFor();
      await b.say('As if you were here.');
      await a.message('As if you were here.').waitFor();
      await picture(a, `behind-${kind}`);
      expect((await a.context.cookies()).map(({ name }) => name)).toEqual(['__Host-hubbub_refresh']);
      await Promise.all([a.close(), b.close()]);
    } finally {
      await proxy.stop();
    }
  });

  test('clients can use HTTP/2', async () => {
    const proxy = await Proxy.start(kind, node);
    const session = connect(proxy.url, { rejectUnauthorized: false });
    try {
      const [headers] = await once(session.request({ ':path': '/v1/server' }), 'response');
      expect([session.alpnProtocol, headers[':status']]).toEqual(['h2', 200]);
    } finally {
      session.destroy();
      await proxy.stop();
    }
  });

  test('who connects cannot say that they are somebody else', async () => {
    let heard: IncomingHttpHeaders = {};
    const server = createServer((asked, answer) => { heard = asked.headers; answer.end(); }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const proxy = await Proxy.start(kind, { url, admin: node.admin });
    try {
      const lie = { 'x-forwarded-for': '203.0.113.9', 'x-forwarded-proto': 'http' };
      const asked = request(proxy.url, { localAddress: '127.0.0.2', headers: lie, rejectUnauthorized: false, agent: false }).end();
      const [answer] = await once(asked, 'response');
      answer.resume();
      expect(heard).toMatchObject({ 'x-forwarded-for': '127.0.0.2', 'x-forwarded-proto': 'https', host: new URL(proxy.url).host });
    } finally {
      await proxy.stop();
      server.close();
      server.closeAllConnections();
    }
  });
});
