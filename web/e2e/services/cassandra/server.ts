// The test database: the one that HUBBUB_CQL names, or else a Cassandra started with `cargo xtask cassandra`.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { freePort } from '../../src/node';
import { program } from '../../src/program';
import { query } from './client';

const ROOT = join(import.meta.dirname, '../../../..');

export type Env = Record<string, string>;

export const hex = (text: string): string => Buffer.from(text).toString('hex');

/** Runs a command without blocking, so that a proxy in this process can serve it. */
export async function hubbub(words: string[], env: Env): Promise<string> {
  return (await promisify(execFile)(program(), words, { env: { ...process.env, ...env }, timeout: 900_000 })).stdout;
}

export class Cassandra {
  private constructor(
    readonly address: string,
    private readonly child?: ChildProcess,
  ) {}

  static async start(): Promise<Cassandra> {
    const shared = process.env.HUBBUB_CQL?.split(',')[0];
    if (shared) return new Cassandra(shared);
    const [home, port] = [mkdtempSync(join(tmpdir(), 'hubbub-cassandra-')), await freePort()];
    const words = ['cassandra', '--quick-tables', '--home', home, '--port', String(port)];
    const child = spawn(join(dirname(program()), 'xtask'), words, { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] });
    child.on('close', () => rmSync(home, { recursive: true, force: true }));
    await new Promise<void>((resolve, reject) => {
      child.on('error', reject).on('exit', () => reject(new Error('Cassandra did not start')));
      createInterface(child.stdout).on('line', (line) => line.startsWith('Cassandra is up') && resolve());
    });
    return new Cassandra(`127.0.0.1:${port}`, child);
  }

  /** Creates a keyspace and returns the settings of a node that uses it. `address` may be a proxy's. */
  async keyspace(address: string = this.address): Promise<Env> {
    const env = {
      HUBBUB_STORE_BACKEND: 'cql',
      HUBBUB_CQL_CONTACT_POINTS: address,
      HUBBUB_CQL_KEYSPACE: `e2e_${randomBytes(6).toString('hex')}`,
      HUBBUB_STORE_CALL_MS: '20000',
    };
    await hubbub(['schema', 'migrate', '--replication', '1'], env);
    return env;
  }

  /** Gives a new keyspace 16 slots instead of 256, so that nodes start sooner. */
  async useFewSlots(env: Env): Promise<void> {
    const record = `83a2${hex('id')}c410${randomBytes(16).toString('hex')}aa${hex('created_at')}00a5${hex('slots')}10`;
    await this.query(
      env,
      `INSERT INTO $.installations (partition_key, sort_key, value, version) VALUES (0x${hex('installation')}, 0x, 0x${record}, 1)`,
    );
  }

  /** `$` in the statement stands for the keyspace. */
  query(env: Env, text: string): Promise<Buffer[][]> {
    return query(this.address, text.replaceAll('$', env.HUBBUB_CQL_KEYSPACE!));
  }

  /** Every live cell of the given tables, or of all tables. */
  async dump(env: Env, tables?: string[]): Promise<Buffer> {
    const names = tables ?? (await this.query(env, "SELECT table_name FROM system_schema.tables WHERE keyspace_name = '$'")).map(String);
    const cells: Buffer[][] = [];
    for (const name of names) cells.push((await this.query(env, `SELECT * FROM $.${name}`)).flat());
    return Buffer.concat(cells.flat());
  }

  /** Counts the blocks that contain `text`. A cluster's journals are never all empty, because its canary keeps posting. */
  async journalBlocks(env: Env, text: string): Promise<number> {
    return (await this.query(env, 'SELECT block FROM $.journal')).filter(([block]) => block?.includes(text)).length;
  }

  async stop(): Promise<void> {
    if (this.child?.kill('SIGINT')) await once(this.child, 'close');
  }
}
