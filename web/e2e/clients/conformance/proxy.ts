// A fault proxy for HTTP and WebSocket traffic, with one port for each node of a cluster.

import { once } from 'node:events';
import { createServer, request, type IncomingHttpHeaders, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import WebSocket, { WebSocketServer } from 'ws';
import { freePort } from '../../src/ports';
import { Fault, Rules } from './faults';
import type { ClientFrame, ServerFrame } from './frames';
import { ProxySocket, type SocketHost } from './proxy-socket';
import { ClientStream, NodeStream } from './proxy-stream';

/** A response that the node has produced and the client has not yet received. */
export interface HttpResponse {
  /** The request's path, without the query. */
  path: string;
  status: number;
  headers: IncomingHttpHeaders;
  body: Buffer;
}

/** What the proxy lets through. `streaming` refuses WebSockets, and `polling` also withholds streaming responses. */
export type Transport = 'websocket' | 'streaming' | 'polling';

const STREAM_PATH = '/v1/stream';
const LOG_LINES = 60;

export function respond(out: ServerResponse, { status, headers, body }: Omit<HttpResponse, 'path'>): void {
  out.writeHead(status, { ...headers, 'content-length': body.length }).end(body);
}

export class FaultProxy implements SocketHost {
  /** In the order of the cluster's nodes. */
  readonly urls: string[] = [];
  readonly fromClient = new Rules<ClientFrame, ProxySocket>();
  readonly fromServer = new Rules<ServerFrame, ProxySocket>();
  readonly http = new Rules<HttpResponse, ServerResponse>();
  readonly sockets: ProxySocket[] = [];
  /** The path of every HTTP request for a node, in order of arrival. */
  readonly paths: string[] = [];
  /** Every response of a node, including those that a fault took. */
  readonly responses: HttpResponse[] = [];
  /** The latest traffic, for a failure report. */
  readonly lines: string[] = [];
  private readonly outages: Fault<ProxySocket>[] = [];
  private readonly routes = new Map<string, (out: ServerResponse) => Promise<void>>();
  /** The fallback's connections, by path. */
  private readonly streams = new Map<string, ClientStream>();
  private readonly servers: Server[] = [];
  private readonly connections = new Set<Duplex>();
  private readonly startedAt = Date.now();
  private online: Promise<void> = Promise.resolve();

  private constructor(
    private readonly nodes: readonly string[],
    private readonly transport: Transport,
  ) {}

  static async start(nodes: readonly string[], transport: Transport = 'websocket'): Promise<FaultProxy> {
    const proxy = new FaultProxy(nodes, transport);
    for (const node of nodes.keys()) await proxy.listen(node);
    return proxy;
  }

  get faults(): Fault[] {
    return [...this.fromClient.faults, ...this.fromServer.faults, ...this.http.faults, ...this.outages];
  }

  /** The frames that clients have sent on all sockets. */
  get requests(): ClientFrame[] {
    return this.sockets.flatMap((socket) => socket.requests);
  }

  /** The frames that clients have been sent on all sockets. */
  get delivered(): ServerFrame[] {
    return this.sockets.flatMap((socket) => socket.delivered);
  }

  /** Serves a route of the application's own backend, and returns its URL. */
  serve(handler: (out: ServerResponse) => Promise<void>): string {
    const path = `/app/${this.routes.size}`;
    this.routes.set(path, handler);
    return `${this.urls[0]}${path}`;
  }

  /** Drops every socket. New ones wait in their handshake until `away` has finished, which keeps the clients' back-off short. */
  async outage<T>(away: () => Promise<T>): Promise<T> {
    const fault = new Fault<ProxySocket>('dropped a socket');
    this.outages.push(fault);
    fault.hits.push(...this.sockets.filter((socket) => socket.open));
    for (const socket of fault.hits) socket.drop();
    const { promise, resolve: restore } = Promise.withResolvers<void>();
    this.online = promise;
    return away().finally(restore);
  }

  log(line: string): void {
    if (this.lines.push(`${String(Date.now() - this.startedAt).padStart(6)} ms ${line}`) > LOG_LINES) this.lines.shift();
  }

  async stop(): Promise<void> {
    for (const socket of this.sockets) socket.drop();
    const closed = this.servers.map((server) => once(server.close(), 'close'));
    for (const connection of this.connections) connection.destroy();
    await Promise.all(closed);
  }

  private async listen(node: number): Promise<void> {
    // Closing an idle connection could race with a client's next request, and so inject a fault that no scenario asked for.
    const server = createServer(
      { keepAliveTimeout: 0 },
      (incoming, out) => void this.onRequest(node, incoming, out).catch(() => out.destroy()),
    );
    server.on('connection', (connection) => this.connections.add(connection));
    server.on('upgrade', (incoming, connection, head) => void this.onUpgrade(node, incoming, connection, head));
    const port = await freePort();
    await once(server.listen(port, '127.0.0.1'), 'listening');
    this.servers.push(server);
    this.urls.push(`http://127.0.0.1:${port}`);
  }

  private async onRequest(node: number, incoming: IncomingMessage, out: ServerResponse): Promise<void> {
    const path = incoming.url!.split('?')[0]!;
    const route = this.routes.get(path);
    if (route) return route(out);
    this.paths.push(path);
    if (path === STREAM_PATH) return this.onStream(node, incoming, out);
    const stream = this.streams.get(path);
    if (stream) return stream.onRequest(incoming, out);
    const upstream = request(this.nodes[node]!, { path: incoming.url, method: incoming.method, headers: incoming.headers, agent: false });
    upstream.on('error', () => out.destroy());
    const [reply] = (await once(incoming.pipe(upstream), 'response')) as [IncomingMessage];
    const { connection: _connection, 'transfer-encoding': _encoding, ...headers } = reply.headers;
    const response = { path, status: reply.statusCode!, headers, body: await buffer(reply) };
    this.responses.push(response);
    const faulted = this.http.apply(response, out);
    this.log(`${incoming.method} ${path} ${response.status}${faulted ? ' (fault)' : ''}`);
    if (!faulted) respond(out, response);
  }

  private async onStream(node: number, incoming: IncomingMessage, out: ServerResponse): Promise<void> {
    const isPolling = new URLSearchParams(incoming.url!.split('?')[1]).has('poll');
    // A buffering proxy waits for the end of the response, which never comes.
    if (this.transport === 'polling' && !isPolling) return;
    await this.online;
    const upstream = await NodeStream.open(this.nodes, node, incoming.url!, isPolling);
    await this.online;
    if (out.destroyed) return upstream.terminate();
    const client = new ClientStream(out, upstream.opened, isPolling);
    this.streams.set(`${STREAM_PATH}/${upstream.opened.id}`, client);
    this.sockets.push(new ProxySocket(this, `stream ${this.sockets.length + 1}`, node, client, upstream));
    void upstream.relay();
  }

  private async onUpgrade(node: number, incoming: IncomingMessage, connection: Duplex, head: Buffer): Promise<void> {
    connection.on('error', () => connection.destroy());
    if (this.transport !== 'websocket') return void connection.end('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n');
    await this.online;
    const offered = incoming.headers['sec-websocket-protocol']?.split(/\s*,\s*/) ?? [];
    const upstream = new WebSocket(`${this.nodes[node]!.replace('http', 'ws')}${incoming.url}`, offered, { perMessageDeflate: false });
    const abandon = (): void => upstream.terminate();
    connection.on('close', abandon);
    upstream.on('error', () => connection.destroy());
    // An outage may have begun during the handshake with the node.
    await new Promise((resolve) => upstream.on('open', resolve));
    await this.online;
    if (connection.destroyed || upstream.readyState !== WebSocket.OPEN) {
      connection.destroy();
      return abandon();
    }
    const acceptor = new WebSocketServer({ noServer: true, handleProtocols: () => upstream.protocol || false });
    acceptor.handleUpgrade(incoming, connection, head, (client) => {
      connection.off('close', abandon);
      this.sockets.push(new ProxySocket(this, `socket ${this.sockets.length + 1}`, node, client, upstream));
    });
  }
}
