// A real node on a free port with a data directory of its own: started, killed, started again on the same data.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { WAIT_MS } from '../../deadlines';
import { freePort } from './ports';
import { Program, program } from './program';
import { registerLog } from './setup-link';

export { freePort };

export class HubbubNode {
  readonly url: string;
  /** For probes. */
  readonly admin: string;
  readonly dataDir: string;
  readonly directory: string;
  private readonly program: Program;
  private readonly config: string;

  private constructor(directory: string, port: number, admin: number, auth: string[], readonly env: Record<string, string>) {
    this.dataDir = join(directory, 'data');
    this.directory = directory;
    this.url = `http://127.0.0.1:${port}`;
    this.admin = `http://127.0.0.1:${admin}`;
    this.config = join(directory, 'hubbub.toml');
    this.program = new Program(join(directory, 'node.log'), ['serve', '--config', this.config], env);
    registerLog(this.url, join(directory, 'node.log'));
    const signup = auth.some((line) => line.startsWith('signup =')) ? [] : ['signup = "open"'];
    const many = 1_000_000;
    writeFileSync(this.config, [
      '[node]', `data_dir = ${JSON.stringify(join(directory, 'data'))}`, `web_dir = ${JSON.stringify(resolve(import.meta.dirname, '../../app/dist'))}`,
      '[listen]', `http = "127.0.0.1:${port}"`, `admin = "127.0.0.1:${admin}"`,
      '[auth]', ...signup, ...auth, `signups_per_address_burst = ${many}`, `wrong_per_address_burst = ${many}`,
      '[limits]', `user_events_per_minute = ${many}`, `user_events_burst = ${many}`, 'unauthenticated_per_address_max = 1000', '',
    ].join('\n'));
  }

  /** `auth`: extra lines for the `[auth]` section, where sign-up is otherwise open. `env`: overrides; changes to `node.env` apply at the next `run`. */
  static async start(auth: string[] = [], env: Record<string, string> = {}): Promise<HubbubNode> {
    const node = await HubbubNode.create(auth, env);
    await node.run();
    return node;
  }

  /** Prepares the directory and configuration without starting the node. */
  static async create(auth: string[] = [], env: Record<string, string> = {}): Promise<HubbubNode> {
    return new HubbubNode(mkdtempSync(join(tmpdir(), 'hubbub-e2e-')), await freePort(), await freePort(), auth, env);
  }

  get pid(): number | undefined { return this.program.pid; }

  run(): Promise<void> { return this.program.run(() => fetch(`${this.url}/`).then((answer) => answer.ok, () => false)); }

  /** A command of the operator, to the running node. */
  command(words: string[], input = ''): string {
    return execFileSync(program(), [...words, '--config', this.config], { input, encoding: 'utf8', timeout: WAIT_MS, env: { ...process.env, ...this.env } });
  }

  /** A file of the operator's, beside the node's data. */
  file(name: string, content: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, content);
    return path;
  }

  /** As a power cut would: no word, no flush. */
  kill(): Promise<void> { return this.program.kill(); }

  /** A graceful shutdown that keeps the data. */
  end(): Promise<void> { return this.program.kill('SIGTERM'); }

  get exitCode(): number | null { return this.program.exitCode; }

  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
