// An application's webhook endpoint. It accepts only requests that the Standard Webhooks library verifies.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Event, Message } from '@hubbub/sdk';
import { Webhook } from 'standardwebhooks';
import { freePort } from './node';

export interface Received {
  id: string;
  type: string;
  timestamp: string;
  /** The fields of all payload types. */
  data: Event & { replay: boolean; room_external_id?: string; message: Message; target: number | null; text: string };
}

export interface Reply {
  status?: number;
  body?: object | string;
}

export class Receiver {
  secret = '';
  respond: (request: Received) => Reply | Promise<Reply> = () => ({});
  /** Every verified request, and those of them that got a 2xx response. */
  readonly attempts: Received[] = [];
  readonly accepted: Received[] = [];
  readonly url: string;
  private down = false;
  private readonly server: Server;

  private constructor(port: number) {
    this.url = `http://127.0.0.1:${port}/hook`;
    this.server = createServer((request, response) => {
      this.handle(request).then(
        ({ status = 200, body }) => response.writeHead(status).end(typeof body === 'object' ? JSON.stringify(body) : body),
        () => response.writeHead(401).end(),
      );
    }).listen(port, '127.0.0.1');
    this.server.keepAliveTimeout = 0;
    this.server.on('connection', (socket) => this.down && socket.resetAndDestroy());
  }

  static async start(): Promise<Receiver> {
    const receiver = new Receiver(await freePort());
    await once(receiver.server, 'listening');
    return receiver;
  }

  /** Resets every connection while down. The port stays bound, so that no other process takes it. */
  setDown(down: boolean): void {
    this.down = down;
    if (down) this.server.closeAllConnections();
  }

  seqs(room: string): number[] {
    return this.accepted.filter(({ data }) => data.room === room).map(({ data }) => data.seq);
  }

  stop(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async handle(request: IncomingMessage): Promise<Reply> {
    const [body, headers] = [await text(request), request.headers as Record<string, string>];
    new Webhook(this.secret).verify(body, headers);
    const received = { ...(JSON.parse(body) as Received), id: headers['webhook-id']! };
    this.attempts.push(received);
    const reply = await this.respond(received);
    if ((reply.status ?? 200) < 300) this.accepted.push(received);
    return reply;
  }
}
