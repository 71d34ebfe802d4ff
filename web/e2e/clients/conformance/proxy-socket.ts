// One connection through the fault proxy: the client's side, the node's side, and what has passed between them.

import type { Rules } from './faults';
import { decodeFrame, encodeFrame, summarize, type ClientFrame, type ServerFrame } from './frames';

/** What a socket needs from its proxy. */
export interface SocketHost {
  readonly urls: string[];
  readonly fromClient: Rules<ClientFrame, ProxySocket>;
  readonly fromServer: Rules<ServerFrame, ProxySocket>;
  log(line: string): void;
}

/** One side of a connection: a `ws` WebSocket, or its counterpart for the HTTP fallback. */
export interface Side {
  readonly protocol: string;
  on(event: 'message', listener: (data: Buffer, binary: boolean) => void): unknown;
  on(event: 'close', listener: (code: number) => void): unknown;
  on(event: 'ping' | 'error', listener: () => void): unknown;
  send(data: Uint8Array | string, options: { binary: boolean }): void;
  close(code?: number): void;
  terminate(): void;
  ping?(): void;
  pause?(): void;
}

/** These close codes mean that no close frame, or none with a code, was received. They cannot be sent. */
const NO_STATUS = 1005;
const ABNORMAL = 1006;

export class ProxySocket {
  /** Every frame that the client has sent, including those that a fault took. */
  readonly requests: ClientFrame[] = [];
  /** Every frame that was written to the client. */
  readonly delivered: ServerFrame[] = [];
  /** How many WebSocket ping frames the client has sent. */
  pings = 0;
  /** The code with which the node closed its side; 1006 if the connection broke. */
  serverCloseCode?: number;
  /** False once a side has closed or a fault has ended the socket. Nothing is relayed afterwards. */
  open = true;
  private readonly binary: boolean;

  constructor(
    private readonly host: SocketHost,
    private readonly label: string,
    readonly node: number,
    private readonly client: Side,
    private readonly server: Side,
  ) {
    this.binary = server.protocol.endsWith('msgpack');
    this.log(`opened to node ${node}`);
    client.on('message', (data: Buffer, binary) => this.onClientFrame(data, binary));
    server.on('message', (data: Buffer, binary) => this.onServerFrame(data, binary));
    client.on('ping', () => {
      this.pings++;
      if (this.open) server.ping?.();
    });
    client.on('close', (code) => this.onClose('client', code, server));
    server.on('close', (code) => {
      if (this.open) this.serverCloseCode = code;
      this.onClose('node', code, client);
    });
    // `close` follows every error.
    client.on('error', () => {});
  }

  toClient(frame: ServerFrame): void {
    this.deliver(frame, encodeFrame(frame, this.binary), this.binary);
  }

  /** Closes the client's side with a close frame, as a node would. */
  close(code: number): void {
    this.end(`closed by the proxy with ${code}`);
    this.client.close(code);
    this.server.terminate();
  }

  /** Breaks both TCP connections without a close frame. */
  drop(): void {
    this.end('dropped');
    this.client.terminate();
    this.server.terminate();
  }

  /** Leaves the client's connection open but stops reading and writing, so even ping and close frames get no response. */
  silence(): void {
    this.end('silenced');
    this.client.pause?.();
    this.server.terminate();
  }

  private onClientFrame(data: Buffer, binary: boolean): void {
    if (!this.open) return;
    let frame: ClientFrame;
    try {
      frame = { ...decodeFrame(data, binary) };
    } catch {
      // The node reports a malformed frame.
      frame = {};
    }
    this.requests.push(frame);
    this.log(`→ ${summarize(frame)}`);
    if (this.host.fromClient.apply(frame, this)) this.log('  (fault)');
    else this.server.send(data, { binary });
  }

  private onServerFrame(data: Buffer, binary: boolean): void {
    if (!this.open) return;
    const frame: ServerFrame = decodeFrame(data, binary);
    // A client that learned the nodes' own addresses would bypass the proxy.
    if (frame.ready) frame.ready.nodes = this.host.urls;
    if (this.host.fromServer.apply(frame, this)) this.log(`  (fault on ${summarize(frame)})`);
    else this.deliver(frame, frame.ready ? encodeFrame(frame, binary) : data, binary);
  }

  private deliver(frame: ServerFrame, data: Uint8Array | string, binary: boolean): void {
    if (!this.open) return;
    this.delivered.push(frame);
    this.log(`← ${summarize(frame)}`);
    this.client.send(data, { binary });
  }

  private onClose(side: string, code: number, other: Side): void {
    if (!this.open) return;
    this.end(`closed by the ${side} with ${code}`);
    if (code === ABNORMAL) other.terminate();
    else other.close(code === NO_STATUS ? undefined : code);
  }

  private end(reason: string): void {
    if (this.open) this.log(reason);
    this.open = false;
  }

  private log(line: string): void {
    this.host.log(`${this.label} ${line}`);
  }
}
