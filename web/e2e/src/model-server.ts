// A chat completions endpoint that a test drives step by step, including its faults.

import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

type Body = { messages: { role: string; content: string }[] } & Record<string, unknown>;

export class ModelCall {
  isClosed = false;

  constructor(
    readonly request: IncomingMessage,
    readonly body: Body,
    readonly response: ServerResponse,
  ) {
    response.on('close', () => (this.isClosed = true));
  }

  get prompt(): string {
    return this.body.messages.map(({ content }) => content).join('\n');
  }

  write(bytes: string | Uint8Array): this {
    if (!this.response.headersSent) this.response.writeHead(200, { 'content-type': 'text/event-stream' });
    this.response.write(bytes);
    return this;
  }

  event(data: object): this {
    return this.write(`data: ${JSON.stringify(data)}\n\n`);
  }

  send(content: string | null): this {
    return this.event({ choices: [{ delta: { content }, finish_reason: null }] });
  }

  finish(content: string, reason: string = 'stop'): void {
    this.send(content).event({ choices: [{ delta: {}, finish_reason: reason }] });
    this.event({ choices: [], usage: { prompt_tokens: 100, completion_tokens: 7 } }).response.end('data: [DONE]\n\n');
  }

  refuse(status: number, message: string): void {
    this.response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify({ error: { message } }));
  }
}

export class ModelServer {
  /** The calls that `next` has not returned. */
  readonly waiting: ModelCall[] = [];
  private readonly events = new EventEmitter();
  private readonly server = createServer({ keepAliveTimeout: 0 }, (request, response) => void this.receive(request, response));

  static async start(): Promise<ModelServer> {
    const model = new ModelServer();
    await once(model.server.listen(0, '127.0.0.1'), 'listening');
    return model;
  }

  /** The settings for a node. */
  get env(): Record<string, string> {
    const url = `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/v1/`;
    return { HUBBUB_ASSISTANT_URL: url, HUBBUB_ASSISTANT_MODEL: 'test-model', HUBBUB_ASSISTANT_KEY: 'canary-q7x-model' };
  }

  async next(): Promise<ModelCall> {
    while (this.waiting.length === 0) await once(this.events, 'call');
    return this.waiting.shift()!;
  }

  stop(): void {
    this.server.close().closeAllConnections();
  }

  private async receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await json(request).catch(() => null);
    if (body) this.waiting.push(new ModelCall(request, body as Body, response));
    this.events.emit('call');
  }
}
