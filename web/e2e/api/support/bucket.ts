// An S3 bucket in memory, on loopback. Like one with Object Lock, it accepts an upload only with a correct, signed checksum.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

/** An error response, a delay before the request's body is read, or a connection that ends after some bytes of the response's body. */
export type Fault = { status: number; code: string } | { delayMs: number } | { cutAfter: number };

interface Reply {
  status: number;
  body: Buffer;
  headers?: Record<string, string>;
}

const md5 = (content: Buffer): string => createHash('md5').update(content).digest('base64');
const xml = (text: string, status: number = 200): Reply => ({ status, body: Buffer.from(text) });
const refusal = (status: number, code: string): Reply => xml(`<Error><Code>${code}</Code></Error>`, status);

export class Bucket {
  /** Sees every request. */
  fault: ((request: IncomingMessage) => Fault | undefined) | undefined;
  /** Whether objects can be deleted. */
  isUnlocked = false;
  readonly objects = new Map<string, Buffer>();
  private readonly server = createServer((request, response) => void this.serve(request, response).catch(() => response.destroy()));

  static async start(): Promise<Bucket> {
    const bucket = new Bucket();
    await once(bucket.server.listen(0, '127.0.0.1'), 'listening');
    return bucket;
  }

  /** The settings for a node. Any bucket name is valid. */
  get env(): Record<string, string> {
    return {
      HUBBUB_FILES_S3_ENDPOINT: `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`,
      HUBBUB_FILES_S3_BUCKET: 'files',
      HUBBUB_FILES_S3_ACCESS_KEY: 'test-key',
      HUBBUB_FILES_S3_SECRET: 'test-secret',
    };
  }

  stop(): void {
    this.server.close().closeAllConnections();
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const fault = this.fault?.(request);
    if (fault && 'delayMs' in fault) await sleep(fault.delayMs);
    const content = await buffer(request);
    const { status, body, headers } = fault && 'status' in fault ? refusal(fault.status, fault.code) : this.reply(request, content);
    response.writeHead(status, { 'content-length': body.length, etag: '"1"', 'last-modified': new Date(0).toUTCString(), ...headers });
    if (fault && 'cutAfter' in fault && fault.cutAfter < body.length && request.method !== 'HEAD')
      response.write(body.subarray(0, fault.cutAfter), () => response.destroy());
    else response.end(body);
  }

  private reply({ method, url, headers }: IncomingMessage, content: Buffer): Reply {
    const { pathname, searchParams } = new URL(url!, 'http://127.0.0.1');
    if (searchParams.has('list-type')) return this.list(`${pathname}/`, searchParams.get('prefix') ?? '');
    if (method === 'GET' || method === 'HEAD') return this.read(pathname, headers.range);
    if (method === 'DELETE' && this.isUnlocked) {
      this.objects.delete(pathname);
      return xml('', 204);
    }
    if (method !== 'PUT') return refusal(403, 'AccessDenied');
    const source = headers['x-amz-copy-source'];
    if (headers['content-md5'] !== (source ? undefined : md5(content))) return refusal(400, 'InvalidRequest');
    if (!source && !headers.authorization?.includes('content-md5')) return refusal(403, 'AccessDenied');
    this.objects.set(pathname, source ? this.objects.get(`/${String(source)}`)! : content);
    return xml('');
  }

  private list(root: string, prefix: string): Reply {
    const entries = [...this.objects]
      .filter(([path]) => path.startsWith(root + prefix))
      .map(([path, { length }]) => `<Key>${path.slice(root.length)}</Key><Size>${length}</Size>`)
      .map((fields) => `<Contents>${fields}<LastModified>${new Date(0).toISOString()}</LastModified></Contents>`);
    return xml(`<ListBucketResult>${entries.join('')}</ListBucketResult>`);
  }

  private read(path: string, range?: string): Reply {
    const object = this.objects.get(path);
    if (!object) return refusal(404, 'NoSuchKey');
    if (!range) return { status: 200, body: object };
    const [first, last] = range.replace('bytes=', '').split('-').map(Number) as [number, number];
    const body = object.subarray(first, last + 1);
    return { status: 206, body, headers: { 'content-range': `bytes ${first}-${first + body.length - 1}/${object.length}` } };
  }
}
