// The built node's program as a process: started and waited for, killed without a word, or told to end.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { WAIT_MS } from '../../deadlines';

/** In every password here, and in no log: as in loadtest/src/canary.rs. */
const CANARY = 'canary-q7x';

export class Program {
  /** Of the last process that `kill` ended; null after a fatal signal. */
  exitCode: number | null = null;
  private child: ChildProcess | null = null;

  constructor(private readonly log: string, private readonly words: string[], private readonly env: Record<string, string>) {}

  get pid(): number | undefined { return this.child?.pid; }

  async run(answers: () => Promise<boolean>): Promise<void> {
    const log = openSync(this.log, 'a');
    this.child = spawn(program(), this.words, { stdio: ['ignore', log, log], env: { ...process.env, HUBBUB_OUTBOUND_ALLOW_PUBLIC: 'false', ...this.env } });
    closeSync(log);
    const until = Date.now() + WAIT_MS;
    while (!(await answers())) {
      if (this.child.exitCode !== null || Date.now() > until) {
        this.child.kill('SIGKILL');
        throw new Error(`${this.words.join(' ')} did not start:\n${readFileSync(this.log, 'utf8').slice(-3000)}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  async kill(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    const child = this.child;
    this.child = null;
    this.exitCode = null;
    if (!child || child.exitCode !== null) return;
    const gone = once(child, 'exit');
    child.kill(signal);
    await gone;
    this.exitCode = child.exitCode;
    const leak = readFileSync(this.log, 'utf8').split('\n').find((line) => line.includes(CANARY));
    if (leak) throw new Error(`a secret is in ${this.log}: ${leak}`);
  }
}

export function program(): string {
  if (!process.env.HUBBUB_BIN) throw new Error('say where the built node is: HUBBUB_BIN=<path of hubbub>');
  return resolve(process.env.HUBBUB_BIN);
}
