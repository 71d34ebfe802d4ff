// A proxy that makes a single-node Cassandra behave like ScyllaDB 2025.1 with default settings, as far as docs/operate/scylladb.md lists.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { hostAndPort } from './client';
import { bytes, CODE, encode, error, type Frame, int, type Message, onFrames, OP, Reader, scalar, TYPE } from './protocol';

export interface Statement {
  text: string;
  values: Buffer[];
}

const FUTURE_MS_MAX = 3 * 24 * 3_600_000;
/** ScyllaDB ends pages early, by size and by tombstones. */
const SHORT_PAGE_ROWS = 20;
const NO_TABLETS = " AND tablets = {'enabled': false}";

export class ScyllaProxy {
  /** The contents of `system.config`. The tombstone limit is that of the Cassandra behind the proxy. */
  readonly config: Record<string, string | number> = {
    commitlog_sync: 'periodic',
    commitlog_sync_period_in_ms: 10_000,
    tombstone_failure_threshold: 100,
  };
  /** The `supported_features` of `system.local`. Since 2025.4 they include `LWT_WITH_TABLETS`. */
  features = ['LWT', 'TABLETS'];
  readonly tabletKeyspaces = new Set<string>();
  /** Statements that ScyllaDB would have rejected. */
  readonly violations: string[] = [];
  /** Reads that Cassandra aborted at its tombstone limit. */
  overflows = 0;
  /** A batch counts once. */
  requests = 0;
  /** Raise this to simulate a restart. */
  generation = 1;
  /** Sees every statement. If it returns a response, the request does not reach the database. */
  intercept: ((statement: Statement) => Message | undefined) | undefined;
  private readonly prepared = new Map<string, string>();
  private readonly sockets = new Set<Socket>();
  private readonly server: Server;

  private constructor(
    private readonly upstream: string,
    tls?: TlsOptions,
  ) {
    const serve = (client: Socket): void => this.serve(client);
    this.server = (tls ? createTlsServer(tls, serve) : createServer(serve)).listen(0, '127.0.0.1');
  }

  static async start(upstream: string, tls?: TlsOptions): Promise<ScyllaProxy> {
    const proxy = new ScyllaProxy(upstream, tls);
    await once(proxy.server, 'listening');
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  disconnect(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  stop(): void {
    this.server.close();
    this.disconnect();
  }

  private serve(client: Socket): void {
    const database = connect(hostAndPort(this.upstream));
    const preparing = new Map<number, string>();
    const close = (): void => {
      this.sockets.delete(client.destroy());
      database.destroy();
    };
    this.sockets.add(client);
    for (const socket of [client, database]) socket.setNoDelay().on('error', close).on('close', close);
    onFrames(client, (frame) => {
      if (frame.opcode === OP.prepare) preparing.set(frame.stream, new Reader(frame.body).bytes().toString());
      const statements = this.parse(frame);
      if (statements.length > 0) this.requests++;
      const response = statements.map((each) => this.intercept?.(each) ?? this.reject(each) ?? this.systemTable(each.text)).find(Boolean);
      if (response) client.write(encode('response', frame.stream, response));
      else database.write(statements[0]?.text.startsWith('CREATE KEYSPACE') ? this.createKeyspace(frame) : frame.raw);
    });
    onFrames(database, ({ stream, opcode, body, raw }) => {
      const text = preparing.get(stream);
      preparing.delete(stream);
      if (text && opcode === OP.result) this.prepared.set(new Reader(body.subarray(4)).shortBytes().toString('hex'), text);
      if (opcode === OP.error && body.includes('TOO_MANY_TOMBSTONES')) this.overflows++;
      client.write(raw);
    });
  }

  /** Also shortens the frame's page size. */
  private parse({ opcode, body }: Frame): Statement[] {
    const reader = new Reader(body);
    const readText = (isPrepared: boolean): string =>
      isPrepared ? this.prepared.get(reader.shortBytes().toString('hex'))! : reader.bytes().toString();
    if (opcode === OP.batch) {
      reader.byte();
      return Array.from({ length: reader.short() }, () => ({ text: readText(reader.byte() === 1), values: reader.values() }));
    }
    if (opcode !== OP.query && opcode !== OP.execute) return [];
    const text = readText(opcode === OP.execute);
    reader.short();
    const flags = reader.byte();
    const values = flags & 1 ? reader.values() : [];
    if (flags & 4) body.writeInt32BE(Math.min(SHORT_PAGE_ROWS, body.readInt32BE(reader.offset)), reader.offset);
    return [{ text, values }];
  }

  private reject({ text, values }: Statement): Message | undefined {
    const at = text.indexOf('USING TIMESTAMP ?');
    const timestamp = at < 0 ? undefined : values[text.slice(0, at).split('?').length - 1];
    let reason: string | undefined;
    if (timestamp && timestamp.readBigInt64BE() / 1_000n > Date.now() + FUTURE_MS_MAX) reason = 'the timestamp is over 3 days ahead';
    const lacksLwt = this.tabletKeyspaces.has(keyspaceOf(text)) && !this.features.includes('LWT_WITH_TABLETS');
    if (lacksLwt && /^(INSERT|UPDATE|DELETE) .* IF /.test(text)) reason = 'LWT is unsupported with tablets';
    if (!reason) return undefined;
    this.violations.push(`${reason}: ${text}`);
    return error(CODE.invalid, reason);
  }

  private systemTable(text: string): Message | undefined {
    const setting = /FROM system\.config WHERE name = '(\w+)'/.exec(text)?.[1];
    if (setting) return scalar(TYPE.text, Buffer.from(JSON.stringify(this.config[setting] ?? null)));
    if (text.includes('system_views.')) return error(CODE.invalid, 'unknown keyspace system_views');
    if (text.startsWith('SELECT supported_features')) return scalar(TYPE.text, Buffer.from(this.features.join()));
    if (text.startsWith('SELECT gossip_generation')) return scalar(TYPE.int, int(this.generation));
    return undefined;
  }

  /** A keyspace uses tablets unless it opts out, with an option that Cassandra must not see. */
  private createKeyspace({ stream, opcode, body }: Frame): Buffer {
    const reader = new Reader(body);
    const text = reader.bytes().toString();
    if (!text.includes(NO_TABLETS)) this.tabletKeyspaces.add(keyspaceOf(text));
    return encode('request', stream, {
      opcode,
      body: Buffer.concat([bytes(Buffer.from(text.replace(NO_TABLETS, ''))), body.subarray(reader.offset)]),
    });
  }
}

function keyspaceOf(text: string): string {
  return /"(\w+)"/.exec(text)?.[1] ?? '';
}
