// The HTTP fallback through each proxy of deploy/proxy, unchanged. A proxy that buffered would withhold the records that these tests wait for.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { HubbubNode } from '../src/node';
import { Proxy, type Kind } from './proxy';

let node: HubbubNode;

beforeAll(async () => {
  node = await HubbubNode.start();
});
afterAll(() => node?.stop());

async function send(method: string, url: string, headers: Record<string, string> = {}, body?: string): Promise<IncomingMessage> {
  const sent = request(url, { method, headers, rejectUnauthorized: false, agent: false }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  onTestFinished(() => void response.destroy());
  return response;
}

describe.each<Kind>(['nginx', 'HAProxy'])('%s', (kind) => {
  test.for(['streaming', 'polling'])('passes each frame of a %s connection on at once, in both directions', async (mode) => {
    const api = new Api(node.url);
    const ann = await api.person('Ann');
    const room = await api.room(ann, 'group', { name: 'Streamed' }, []);
    const proxy = await Proxy.start(kind, node);
    onTestFinished(() => proxy.stop());

    let received = '';
    const opened = await send('GET', `${proxy.url}/v1/stream${mode === 'polling' ? '?poll=1' : ''}`);
    opened.setEncoding('utf8').on('data', (chunk: string) => (received += chunk));
    await eventually(() => received).toMatch(/^event: open\ndata: .*\n\n/);
    const { id, secret } = JSON.parse(/data: (.*)/.exec(received)![1]!) as { id: string; secret: string };
    const seqs = { GET: 0, POST: 0, DELETE: 0 };
    const onStream = (method: keyof typeof seqs, body?: string): Promise<IncomingMessage> =>
      send(method, `${proxy.url}/v1/stream/${id}`, { authorization: `Bearer ${secret}`, 'hubbub-seq': String(seqs[method]++) }, body);
    const post = async (frame: object): Promise<void> => {
      expect((await onStream('POST', `${JSON.stringify(frame)}\n`)).statusCode).toBe(204);
    };
    const receive = async (expected: string): Promise<void> => {
      if (mode === 'streaming') return eventually(() => received).toContain(expected);
      while (!received.includes(expected)) {
        const polled = await onStream('GET');
        expect(polled.statusCode).toBe(200);
        received += await text(polled);
      }
    };

    const { device } = JSON.parse(Buffer.from(ann.access.split('.')[1]!, 'base64url').toString()) as { device: string };
    await post({ hello: { token: ann.access, device, resume: [] } });
    await receive('data: {"ready"');
    await post({ ping: { id: 7 } });
    await receive('data: {"pong":{"id":7}}');
    await Promise.all([receive('through the proxy'), api.post(ann, room, 'through the proxy')]);
    expect((await onStream('DELETE')).statusCode).toBe(204);
  });
});
