// The two sides of an HTTP fallback connection through the fault proxy. Each behaves like a WebSocket, so every fault applies unchanged.

import { strict as assert } from 'node:assert';
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Side } from './proxy-socket';

interface Opened {
  id: string;
  secret: string;
}

const EVENT_STREAM = { 'content-type': 'text/event-stream' };
const NO_STATUS = 1005;
const ABNORMAL = 1006;
const FAILURES_MAX = 6;
const RETRY_MS = 50;
const KEEP_ALIVE_MS = 20_000;

const record = (event: string, data: object): string => `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
const textOf = (data: Uint8Array | string): string => Buffer.from(data).toString();

/** The client's side. It checks the secret and the numbering of the client's requests. */
export class ClientStream extends EventEmitter implements Side {
  readonly protocol = '';
  private readonly seqs = { GET: 0, POST: 0 };
  /** The streaming response, or the poll that waits. */
  private out?: ServerResponse;
  private unsent = '';
  private state: 'open' | 'closed' | 'dropped' | 'silent' = 'open';

  constructor(
    out: ServerResponse,
    private readonly opened: Opened,
    private readonly isPolling: boolean,
  ) {
    super();
    out.writeHead(200, EVENT_STREAM).write(record('open', opened));
    if (isPolling) out.end();
    else this.out = out.on('close', () => this.emit('close', ABNORMAL));
  }

  async onRequest(incoming: IncomingMessage, out: ServerResponse): Promise<void> {
    const body = await text(incoming);
    if (this.state === 'silent') return;
    if (this.state === 'dropped') return void out.writeHead(404).end();
    assert.equal(incoming.headers.authorization, `Bearer ${this.opened.secret}`);
    const method = incoming.method as 'GET' | 'POST' | 'DELETE';
    if (method === 'DELETE') this.emit('close', ABNORMAL);
    else assert.equal(incoming.headers['hubbub-seq'], String(this.seqs[method]++));
    if (method === 'GET') return this.onPoll(out);
    out.writeHead(204).end();
    for (const frame of body.split('\n').slice(0, -1)) this.emit('message', Buffer.from(frame), false);
  }

  send(data: Uint8Array | string): void {
    this.write(`data: ${textOf(data)}\n\n`);
  }

  close(code: number = NO_STATUS): void {
    this.write(record('close', { code, reason: '' }));
    this.state = 'closed';
    this.out?.end();
  }

  terminate(): void {
    this.state = 'dropped';
    this.out?.destroy();
  }

  pause(): void {
    this.state = 'silent';
  }

  private onPoll(out: ServerResponse): void {
    const timer = setTimeout(() => this.state === 'open' && this.write(':\n\n'), KEEP_ALIVE_MS);
    this.out = out.on('close', () => clearTimeout(timer));
    if (this.unsent) this.write('');
  }

  private write(records: string): void {
    if (!this.isPolling) return void this.out!.write(records);
    this.unsent += records;
    if (!this.out) return;
    this.out.writeHead(200, EVENT_STREAM).end(this.unsent);
    this.out = undefined;
    this.unsent = '';
  }
}

/** The node's side. Its requests go to all nodes in turn, as through a round-robin balancer. */
export class NodeStream extends EventEmitter implements Side {
  readonly protocol = '';
  opened!: Opened;
  private readonly controller = new AbortController();
  private records!: AsyncGenerator<string>;
  private posts: Promise<void> = Promise.resolve();
  private postSeq = 0;
  private turn = 0;

  private constructor(private readonly nodes: readonly string[]) {
    super();
  }

  /** `target` is the client's path and query. Nothing is emitted before `relay`. */
  static async open(nodes: readonly string[], node: number, target: string, isPolling: boolean): Promise<NodeStream> {
    const stream = new NodeStream(nodes);
    const response = await fetch(`${nodes[node]}${target}`, { signal: stream.controller.signal });
    assert.equal(response.status, 200);
    stream.records = stream.read(response, isPolling);
    const first = await stream.records.next();
    stream.opened = JSON.parse(String(first.value).replace('event: open\ndata: ', '')) as Opened;
    return stream;
  }

  async relay(): Promise<void> {
    let code = ABNORMAL;
    try {
      for await (const each of this.records) {
        if (each.startsWith('data: ')) this.emit('message', Buffer.from(each.slice('data: '.length)), false);
        if (!each.startsWith('event: close\n')) continue;
        code = (JSON.parse(each.replace('event: close\ndata: ', '')) as { code: number }).code;
        break;
      }
    } catch {
      // The connection broke.
    }
    this.emit('close', code);
  }

  send(data: Uint8Array | string): void {
    const seq = this.postSeq++;
    // After a 404 the node's close code is on its way.
    const post = async (): Promise<void> => assert.ok([204, 404].includes((await this.request('POST', seq, `${textOf(data)}\n`)).status));
    this.posts = this.posts.then(post).catch(() => this.controller.abort());
  }

  close(): void {
    this.terminate();
  }

  /** Frames that were already sent still arrive, as they do over TCP. */
  terminate(): void {
    void this.posts
      .then(() => this.request('DELETE', 0))
      .catch(() => undefined)
      .finally(() => this.controller.abort());
  }

  private async *read(response: Response, isPolling: boolean): AsyncGenerator<string> {
    let unfinished = '';
    for (let seq = 0; response.status === 200; response = await this.request('GET', seq++)) {
      for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
        const records = (unfinished + chunk).split('\n\n');
        unfinished = records.pop()!;
        yield* records;
      }
      if (!isPolling) return;
    }
  }

  private async request(method: string, seq: number, body?: string): Promise<Response> {
    const headers = { authorization: `Bearer ${this.opened.secret}`, 'hubbub-seq': String(seq), 'content-type': 'text/plain' };
    for (let failures = 0; failures < FAILURES_MAX; await sleep(RETRY_MS)) {
      const url = `${this.nodes[this.turn++ % this.nodes.length]}/v1/stream/${this.opened.id}`;
      const response = await fetch(url, { method, headers, body, signal: this.controller.signal }).catch(() => undefined);
      if (response && response.status !== 503) return response;
      if (!(await response?.text())?.includes('"busy"')) failures++;
    }
    throw new Error('no node reaches the stream');
  }
}
