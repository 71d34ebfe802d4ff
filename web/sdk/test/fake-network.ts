// A proxy in front of a `FakeServer`, and the server's side of the HTTP fallback. Responses are cut inside records and characters.

import { LATENCY_MS, type FakeServer, type FakeSocket } from './fake-server';

/** A status from the proxy, a response that is lost after the node has handled the request, no response at all, or back-pressure. */
type Fault = number | 'lost' | 'hang' | 'busy';

interface FakeStream {
  socket: FakeSocket;
  unsent: string;
  /** Called when `unsent` has grown. */
  wake?: () => void;
  posts: number;
  polls: string[];
}

// A test may replace the global.
const { Response } = globalThis;
const EVENT_STREAM = { headers: { 'content-type': 'text/event-stream' } };
const POLL_CHARACTERS = 40;
const CHUNK_BYTES = 3;
const SLOW_MS = 2_000;

const record = (event: string, data: object): string => `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
const hang = (): Promise<never> => new Promise(() => undefined);

export class FakeNetwork {
  /** `silent`: the upgrade succeeds, but no frame passes. */
  webSockets: 'allowed' | 'slow' | 'refused' | 'ignored' | 'silent' = 'refused';
  isDown = false;
  isBuffering = false;
  /** Cuts a streaming response at this age. */
  responseMsMax = 0;
  openStatus = 200;
  retryAfterS = 0;
  /** What happens to the next requests on streams. */
  faults: Record<string, Fault[]> = {};
  dials = 0;
  /** The mode of each request to open a stream. */
  modes: string[] = [];
  /** The number of frames in each POST that was applied. */
  readonly batches: number[] = [];
  /** The streams that the client has not closed, by URL. */
  readonly streams = new Map<string, FakeStream>();
  private readonly server: FakeServer;

  constructor(server: FakeServer) {
    this.server = server;
  }

  readonly open = (): WebSocket => {
    this.dials++;
    if (this.webSockets === 'allowed') return this.server.open();
    if (this.webSockets === 'silent') return Object.assign(this.server.open(), { send() {} });
    if (this.webSockets === 'slow') {
      const socket = this.server.open() as unknown as FakeSocket;
      socket.readyState = 0;
      setTimeout(() => socket.readyState === 0 && Object.assign(socket, { readyState: 1 }).onopen?.(), SLOW_MS);
      return socket as unknown as WebSocket;
    }
    const socket: Partial<FakeSocket> = { readyState: 0, close() {} };
    if (this.webSockets === 'refused') setTimeout(() => socket.onclose?.({ code: 1006 }), LATENCY_MS);
    return socket as unknown as WebSocket;
  };

  readonly fetch = (url: string, init: RequestInit): Promise<Response> =>
    new Promise((resolve, reject) => {
      init.signal?.addEventListener('abort', () => reject(new Error('aborted')));
      this.respond(new URL(url), init).then(resolve, reject);
    });

  private async respond(url: URL, init: RequestInit): Promise<Response> {
    if (this.isDown) throw new TypeError('no network');
    if (url.pathname === '/v1/stream') return this.onOpen(url, init.signal!);
    if (!url.pathname.startsWith('/v1/stream/')) return Response.json({});
    const fault = this.faults[init.method!]?.shift();
    if (fault === 'hang') return hang();
    if (fault === 'busy') return Response.json({ code: 'busy' }, { status: 503 });
    if (typeof fault === 'number') return new Response('<html>', { status: fault });
    const response = await this.onRequest(url, init);
    if (fault === 'lost') throw new TypeError('the response was lost');
    return response;
  }

  private async onOpen(url: URL, signal: AbortSignal): Promise<Response> {
    const isPolling = url.searchParams.has('poll');
    const id = String(this.modes.push(isPolling ? 'poll' : 'stream'));
    if (this.openStatus !== 200) return new Response('', { status: this.openStatus, headers: { 'retry-after': `${this.retryAfterS}` } });
    if (this.isBuffering && !isPolling) return hang();
    const streamUrl = `${url.origin}/v1/stream/${id}`;
    const stream: FakeStream = { socket: this.server.open() as unknown as FakeSocket, unsent: '', posts: 0, polls: [] };
    const write = (text: string): void => {
      stream.unsent += `:\n\n${record('added_later', {})}${text}`;
      stream.wake?.();
    };
    stream.socket.onmessage = ({ data }) => write(`data: ${data}\n\n`);
    stream.socket.onclose = ({ code }) => write(record('close', { code }));
    this.streams.set(streamUrl, stream);
    const opened = record('open', { id, secret: 'secret' });
    if (isPolling) return new Response(opened, EVENT_STREAM);

    const start = (body: ReadableStreamDefaultController<Uint8Array>): void => {
      stream.wake = () => {
        const bytes = new TextEncoder().encode(stream.unsent);
        stream.unsent = '';
        for (let at = 0; at < bytes.length; at += CHUNK_BYTES) body.enqueue(bytes.slice(at, at + CHUNK_BYTES));
      };
      const abort = (): void => {
        this.remove(streamUrl);
        body.error(new Error('aborted'));
      };
      signal.addEventListener('abort', abort);
      if (this.responseMsMax) setTimeout(abort, this.responseMsMax);
      write(opened);
    };
    return new Response(new ReadableStream({ start }), EVENT_STREAM);
  }

  private async onRequest({ origin, pathname, searchParams }: URL, { method, headers, body }: RequestInit): Promise<Response> {
    const url = origin + pathname;
    const stream = this.streams.get(url);
    const { authorization, 'hubbub-seq': number } = headers as Record<string, string>;
    const seq = Number(number);
    if (!stream || authorization !== 'Bearer secret') return new Response('', { status: 404 });
    if (method === 'GET')
      return new Response((stream.polls[seq] ??= await this.nextPiece(stream, searchParams.get('wait') !== '0')), EVENT_STREAM);
    if (method === 'DELETE') this.remove(url);
    else if (seq > stream.posts) return new Response('', { status: 409 });
    else if (seq === stream.posts) {
      const frames = (body as string).split('\n').slice(0, -1);
      stream.posts++;
      this.batches.push(frames.length);
      for (const frame of frames) stream.socket.send(frame);
    }
    return new Response(null, { status: 204 });
  }

  private async nextPiece(stream: FakeStream, waits: boolean): Promise<string> {
    if (!stream.unsent && waits) {
      await new Promise<void>((resolve) => {
        stream.wake = resolve;
        setTimeout(resolve, 20_000);
      });
    }
    const piece = Array.from(stream.unsent).slice(0, POLL_CHARACTERS).join('');
    stream.unsent = stream.unsent.slice(piece.length);
    return piece;
  }

  private remove(url: string): void {
    this.streams.get(url)?.socket.close();
    this.streams.delete(url);
  }
}
