// A store process behind a proxy that counts the writes to each partition.

import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decode } from '@msgpack/msgpack';
import { freePort } from '../../src/node';
import { Program } from '../../src/program';

interface RowKey {
  table: number;
  partition: Uint8Array;
}
type Call = Partial<Record<'put' | 'put_max' | 'delete', { key: RowKey }>> & { put_many?: { writes: { key: RowKey }[] } };

/** By table name, and then by partition key in hex. */
export type Writes = Map<string, Map<string, number>>;

const REGISTRY = readFileSync(join(import.meta.dirname, '../../../../schema/src/record/mod.rs'), 'utf8');
const TABLES = new Map([...REGISTRY.matchAll(/^ +(\w+) = (\d+), \w+, "/gm)].map(([, name, number]) => [Number(number), name!]));

function accepts(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

export class StoreTap {
  /** The rows that one call writes to one partition count once, because a database takes them as one batch. */
  writes: Writes = new Map();
  private readonly directory = mkdtempSync(join(tmpdir(), 'hubbub-store-tap-'));
  private readonly secret = join(this.directory, 'data/secret');
  private readonly server = createServer((node) => this.serve(node));
  private readonly store: Program;

  private constructor(private readonly port: number) {
    const words = ['store', 'serve', '--listen', `127.0.0.1:${port}`, '--data', join(this.directory, 'data')];
    this.store = new Program(join(this.directory, 'store.log'), words, {});
  }

  static async start(): Promise<StoreTap> {
    const tap = new StoreTap(await freePort());
    await tap.store.run(async () => existsSync(tap.secret) && (await accepts(tap.port)));
    await once(tap.server.listen(0, '127.0.0.1'), 'listening');
    return tap;
  }

  /** The settings of a node that uses this store. */
  get env(): Record<string, string> {
    const address = `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    const files = join(this.directory, 'files');
    return {
      HUBBUB_STORE_BACKEND: 'remote',
      HUBBUB_STORE_ADDRESS: address,
      HUBBUB_STORE_SECRET_FILE: this.secret,
      HUBBUB_FILES_DIR: files,
    };
  }

  async stop(): Promise<void> {
    this.server.close();
    await this.store.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }

  private serve(node: Socket): void {
    const store = connect(this.port, '127.0.0.1');
    const close = (): void => {
      node.destroy();
      store.destroy();
    };
    for (const socket of [node, store]) socket.setNoDelay().on('error', close).on('close', close);
    node.pipe(store).pipe(node);
    let pending = Buffer.alloc(0);
    node.on('data', (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      while (pending.length >= 4 && pending.length >= 4 + pending.readUInt32BE()) {
        const end = 4 + pending.readUInt32BE();
        this.count((decode(pending.subarray(4, end)) as { ask?: { call: Call } }).ask?.call ?? {});
        pending = pending.subarray(end);
      }
    });
  }

  private count(call: Call): void {
    const keys = (call.put_many?.writes ?? [call.put ?? call.put_max ?? call.delete]).flatMap((write) => write?.key ?? []);
    for (const name of new Set(keys.map(({ table, partition }) => `${TABLES.get(table)} ${Buffer.from(partition).toString('hex')}`))) {
      const [table = '', partition = ''] = name.split(' ');
      const counts = this.writes.get(table) ?? new Map<string, number>();
      this.writes.set(table, counts.set(partition, (counts.get(partition) ?? 0) + 1));
    }
  }
}
