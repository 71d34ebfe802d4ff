// SeaweedFS as an S3 service on loopback, with static keys and without telemetry.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { freePort } from '../src/node';
import { condaProgram } from './conda';

const [BUCKET, ACCESS_KEY, SECRET] = ['hubbub', 'hubbub', 'canary-q7x-s3'];
const PORT_FLAGS = ['s3', 'filer', 'master', 'volume'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);

export class SeaweedFs {
  /** The settings for a node. */
  readonly env: Record<string, string>;
  private readonly directory = mkdtempSync(join(tmpdir(), 'hubbub-s3-'));
  private readonly bucketUrl: string;
  private readonly child: ChildProcess;

  private constructor(ports: number[]) {
    this.bucketUrl = `http://127.0.0.1:${ports[2]}/buckets/${BUCKET}`;
    this.env = {
      HUBBUB_FILES_S3_ENDPOINT: `http://127.0.0.1:${ports[0]}`,
      HUBBUB_FILES_S3_BUCKET: BUCKET,
      HUBBUB_FILES_S3_ACCESS_KEY: ACCESS_KEY,
      HUBBUB_FILES_S3_SECRET: SECRET,
    };
    const identity = { name: 'hubbub', credentials: [{ accessKey: ACCESS_KEY, secretKey: SECRET }], actions: ['Admin'] };
    writeFileSync(join(this.directory, 's3.json'), JSON.stringify({ identities: [identity] }));
    const flags = [
      `dir=${this.directory}`,
      'ip=127.0.0.1',
      'ip.bind=127.0.0.1',
      'master.telemetry=false',
      'master.volumeSizeLimitMB=64',
      'volume.max=50',
      's3',
      's3.port.iceberg=0',
      's3.config=s3.json',
      ...PORT_FLAGS.map((flag, index) => `${flag}=${ports[index]}`),
    ];
    this.child = spawn(condaProgram('seaweedfs=4.18', 'weed'), ['server', ...flags.map((flag) => `-${flag}`)], {
      cwd: this.directory,
      stdio: 'ignore',
    });
  }

  static async start(): Promise<SeaweedFs> {
    const server = new SeaweedFs(await Promise.all(PORT_FLAGS.map(freePort)));
    try {
      const isReady = async (): Promise<void> => {
        // A write through the filer creates the bucket and its volumes. It can outlast the filer's 10 s timeout,
        // after which every listing on the same connection returns 404.
        const write = { method: 'PUT', headers: { connection: 'close' }, body: 'Not a part.' };
        expect((await fetch(`${server.bucketUrl}/README`, write)).status).toBe(201);
        expect((await fetch(server.env.HUBBUB_FILES_S3_ENDPOINT!)).status).toBe(403);
      };
      await vi.waitFor(isReady, { timeout: 120_000, interval: 250 });
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  /** The number of objects of a file. */
  async parts(file: string): Promise<number> {
    const response = await fetch(`${this.bucketUrl}/${file}/`, { headers: { accept: 'application/json' } });
    return response.status === 404 ? 0 : (((await response.json()) as { Entries: unknown[] | null }).Entries?.length ?? 0);
  }

  async stop(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
