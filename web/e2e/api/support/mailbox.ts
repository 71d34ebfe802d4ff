// An SMTP server on loopback that accepts every message.

import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { vi } from 'vitest';
import type { Actor } from './actor';

export class Mailbox {
  private readonly messages: string[] = [];
  private readonly server = createServer((socket) => this.serve(socket));

  static async start(): Promise<Mailbox> {
    const mailbox = new Mailbox();
    await once(mailbox.server.listen(0, '127.0.0.1'), 'listening');
    return mailbox;
  }

  /** The settings for a node. */
  get env(): Record<string, string> {
    return {
      HUBBUB_MAIL_SMTP_URL: `smtp://127.0.0.1:${(this.server.address() as AddressInfo).port}`,
      HUBBUB_MAIL_FROM: 'chat@example.org',
      HUBBUB_NODE_PUBLIC_URL: 'http://127.0.0.1',
    };
  }

  /** Asks to change the user's address, and returns the code in the verification link. */
  async requestAddress(user: Actor, address: string): Promise<string> {
    await user.ask('PUT /email', { address, proof: { password: user.password } });
    return vi.waitUntil(() => this.code(address, 'verify'), { timeout: 50_000 });
  }

  /** The code in the first link to that page that the address has received. */
  code(address: string, page: 'verify' | 'reset'): string | undefined {
    const received = this.messages.filter((message) => message.includes(address));
    return new RegExp(`${page}#([^\\s"<]+)`).exec(received.join('\n'))?.[1];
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
        message = line === 'DATA' ? '' : null;
        reply({ DATA: '354 continue', QUIT: '221 closing' }[line] ?? '250 ok');
      } else if (line === '.') {
        this.messages.push(message);
        message = null;
        reply('250 ok');
      } else {
        // In quoted-printable, a trailing `=` joins two lines.
        message += line.endsWith('=') ? line.slice(0, -1) : `${line}\n`;
      }
    });
    reply('220 test');
  }
}
