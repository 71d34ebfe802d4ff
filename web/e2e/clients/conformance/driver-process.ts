// The suite's side of the driver protocol: runs a driver process, sends it commands and records its clients' events.

import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Message, MessageExtras } from './cluster';

export type DriverEvent =
  | ({ event: 'message'; room: string } & Message & MessageExtras)
  | { event: 'edit' | 'edit_custom' | 'delete' | 'react'; room: string; seq: number; user: string; at: number; target: number }
  | { event: 'typing'; room: string; user: string; on: boolean }
  | { event: 'read'; room: string; user: string; seq: number }
  | { event: 'signal'; room: string; user: string | null; kind: string; data: string }
  | { event: 'removed'; room: string }
  | { event: 'refused'; code: string }
  | { event: 'closed'; code: string };

interface Commands {
  start: [
    { urls: string[]; changes?: boolean; positions?: object } & Partial<Record<'name' | 'password' | 'token_url', string>>,
    { user?: string },
  ];
  send: [{ room: string; text: string; custom?: object }, { seq: number }];
  signal: [{ room: string; kind: string; data: string }, { sent: boolean }];
  history: [
    { room: string; limit: number; before?: number; details?: boolean },
    { messages: (Message & MessageExtras)[]; before: number | null },
  ];
  reactors: [{ room: string; seq: number; emoji: string }, { users: string[] }];
  typing: [{ room: string; on: boolean }, object];
  read: [{ room: string; seq: number }, object];
  subscribe: [{ room?: string; name?: string; token?: string; token_url?: string }, { room: string }];
  unsubscribe: [{ room: string }, object];
  positions: [object, { positions: object }];
  pause: [object, object];
  resume: [object, object];
  stop: [object, object];
}

interface Reply {
  id: number;
  ok?: object;
  error?: { code: string };
}

const REPLY_TIMEOUT_MS = 90_000;
const EXIT_TIMEOUT_MS = 10_000;
const STDERR_KEPT = 4_000;

/** The driver replied with `error`. */
export class CommandError extends Error {
  constructor(
    op: string,
    readonly code: string,
  ) {
    super(`${op} failed with ${code}`);
  }
}

export class Driver {
  /** Set once the process has exited or broken the protocol. */
  failure?: Error;
  /** The end of the driver's standard error. */
  stderr = '';
  private readonly child: ChildProcessWithoutNullStreams;
  private readonly exited: Promise<unknown>;
  private readonly clients = new Map<string, DriverClient>();
  private readonly pending = new Map<number, (reply: Reply | Error) => void>();
  private nextId = 1;
  private partialLine = '';

  constructor([program, ...args]: readonly string[], cwd?: string) {
    // Its own process group, so that `stop` also ends the children of a shell command.
    this.child = spawn(program!, args, { cwd, detached: true, env: { ...process.env, no_proxy: '127.0.0.1' } });
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr = (this.stderr + text).slice(-STDERR_KEPT)));
    this.child.on('error', (error) => this.fail(`did not start: ${error.message}`));
    // A failed write means that the process has exited, which `close` reports.
    this.child.stdin.on('error', () => {});
    this.exited = new Promise((resolve) => this.child.on('close', (code, signal) => resolve(this.fail(`exited with ${code ?? signal}`))));
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => this.onOutput(text));
  }

  /** Names a new client. It exists in the driver from its `start` command. */
  client(): DriverClient {
    const client = new DriverClient(this, `client-${this.clients.size + 1}`);
    this.clients.set(client.name, client);
    return client;
  }

  /** Writes the command at once, so commands reach the driver in the order of the calls. */
  command(client: string, op: string, fields: object): Promise<object> {
    return new Promise((resolve, reject) => {
      if (this.failure) return reject(this.failure);
      const id = this.nextId++;
      const settle = (reply: Reply | Error): void => {
        clearTimeout(timer);
        this.pending.delete(id);
        if (reply instanceof Error) reject(reply);
        else if (reply.ok) resolve(reply.ok);
        else reject(new CommandError(op, String(reply.error?.code)));
      };
      const timer = setTimeout(() => settle(new Error(`timed out waiting for the reply to ${op}`)), REPLY_TIMEOUT_MS);
      this.pending.set(id, settle);
      this.child.stdin.write(`${JSON.stringify({ id, client, op, ...fields })}\n`);
    });
  }

  /** Closes the driver's input, and kills it if it does not exit. */
  async stop(): Promise<void> {
    this.child.stdin.end();
    const timer = setTimeout(() => process.kill(-this.child.pid!, 'SIGKILL'), EXIT_TIMEOUT_MS);
    await this.exited;
    clearTimeout(timer);
  }

  /** Splits at line feeds only. `node:readline` also splits at U+2028 and U+2029, which a JSON string may hold unescaped. */
  private onOutput(text: string): void {
    const lines = (this.partialLine + text).split('\n');
    this.partialLine = lines.pop()!;
    for (const line of lines) this.onLine(line);
  }

  private onLine(line: string): void {
    const output = parseObject(line);
    const client = this.clients.get(String(output.client));
    if (typeof output.id === 'number') this.pending.get(output.id)?.(output as unknown as Reply);
    else if (client && typeof output.event === 'string') client.record(output as DriverEvent);
    else this.fail(`wrote a line that is neither a reply nor an event: ${line.slice(0, 200)}`);
  }

  private fail(reason: string): void {
    this.failure ??= new Error(`the driver ${reason}`);
    for (const settle of this.pending.values()) settle(this.failure);
  }
}

export class DriverClient {
  /** In the order in which the driver reported them. */
  readonly events: DriverEvent[] = [];
  private readonly transcripts = new Map<string, Message[]>();

  constructor(
    private readonly driver: Driver,
    readonly name: string,
  ) {}

  /** Rejects with a `CommandError` if the driver replies with `error`. */
  call<Op extends keyof Commands>(op: Op, fields: Commands[Op][0]): Promise<Commands[Op][1]> {
    return this.driver.command(this.name, op, fields);
  }

  eventsOf<Kind extends DriverEvent['event']>(kind: Kind): Extract<DriverEvent, { event: Kind }>[] {
    return this.events.filter((each): each is Extract<DriverEvent, { event: Kind }> => each.event === kind);
  }

  /** The room's messages in the order in which the SDK's listener received them. */
  transcript(room: string): Message[] {
    return [...(this.transcripts.get(room) ?? [])];
  }

  record(event: DriverEvent): void {
    this.events.push(event);
    if (event.event !== 'message') return;
    const { room, seq, user, text, at } = event;
    if (!this.transcripts.has(room)) this.transcripts.set(room, []);
    this.transcripts.get(room)!.push({ seq, user, text, at });
  }
}

function parseObject(line: string): Record<string, unknown> {
  try {
    return { ...(JSON.parse(line) as object) };
  } catch {
    return {};
  }
}
