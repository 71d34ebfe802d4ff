// An SMTP server on loopback that accepts every message, unless a test says otherwise.

import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { TLSSocket, type SecureContextOptions } from 'node:tls';
import { vi } from 'vitest';
import type { Actor } from './actor';

export class Mailbox {
  private readonly messages: string[] = [];
  readonly commands: string[] = [];
  /** May replace the reply to a command. */
  refuse: (command: string) => string | undefined = () => undefined;
  /** Further connections are refused as by Microsoft 365. */
  connectionsMax = Infinity;
  private connections = 0;
  private readonly server = createServer((socket) => {
    if (this.connections >= this.connectionsMax) {
      socket.on('error', () => socket.destroy()).end('432 4.3.2 Concurrent connections limit exceeded\r\n');
      return;
    }
    this.connections += 1;
    socket.once('close', () => (this.connections -= 1));
    this.serve(socket);
    socket.write('220 test\r\n');
  });

  private constructor(
    private readonly host: string,
    private readonly tls?: SecureContextOptions,
  ) {}

  /** With `tls`, it offers STARTTLS. */
  static async start(host: string = '127.0.0.1', tls?: SecureContextOptions): Promise<Mailbox> {
    const mailbox = new Mailbox(host, tls);
    await once(mailbox.server.listen(0, host), 'listening');
    return mailbox;
  }

  /** The settings for a node. */
  get env(): Record<string, string> {
    return {
      HUBBUB_MAIL_SMTP_URL: `smtp://${this.host}:${(this.server.address() as AddressInfo).port}`,
      HUBBUB_MAIL_FROM: 'chat@example.org',
      HUBBUB_NODE_PUBLIC_URL: 'http://127.0.0.1',
    };
  }

  /** Asks to change the user's address, and returns the code in the verification link. */
  async requestAddress(user: Actor, address: string): Promise<string> {
    await user.ask('PUT /email', { address, proof: { password: user.password } });
    return vi.waitUntil(() => this.code(address, 'verify'));
  }

  /** The code in the first link to that page that the address has received. */
  code(address: string, page: 'verify' | 'reset'): string | undefined {
    return new RegExp(`${page}#([^\\s"<]+)`).exec(this.textFor(address))?.[1];
  }

  /** All messages that the address has received. */
  textFor(address: string): string {
    return this.messages.filter((message) => message.includes(address)).join('\n');
  }

  stop(): void {
    this.server.close();
  }

  private serve(socket: Socket): void {
    let message: string | null = null;
    const reply = (line: string) => socket.write(`${line}\r\n`);
    const lines = createInterface({ input: socket, crlfDelay: Infinity }).on('error', () => socket.destroy());
    lines.on('line', (line) => {
      if (message === null) {
        this.commands.push(line);
        const EHLO = `250-test\r\n${this.tls ? '250-STARTTLS\r\n' : ''}250 AUTH PLAIN XOAUTH2`;
        const usual = { EHLO, STARTTLS: '220 ready', AUTH: '235 ok', DATA: '354 continue', QUIT: '221 closing' }[line.split(' ')[0]!];
        const answer = this.refuse(line) ?? usual ?? '250 ok';
        message = answer.startsWith('354') ? '' : null;
        reply(answer);
        if (line === 'STARTTLS') this.serve(new TLSSocket(socket, { isServer: true, ...this.tls }));
      } else if (line === '.') {
        this.messages.push(message);
        message = null;
        reply('250 ok');
      } else {
        // In quoted-printable, a trailing `=` joins two lines.
        message += line.endsWith('=') ? line.slice(0, -1) : `${line}\n`;
      }
    });
  }
}
