// A level 4 WebSocket for viewers of open rooms, anonymous or signed in. It closes when the test ends.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';
import { until } from '../../src/notified';

interface Received {
  ready?: object;
  error?: { id: number; code: string };
  subscribed?: { room: string; access: object; events: object[]; authors: object[] };
  unsubscribed?: { room: string; reason: string };
}

export class ViewerSocket {
  private readonly received: Received[] = [];
  private lastId = 0;

  private constructor(private readonly socket: WebSocket) {
    socket.addEventListener('message', ({ data }) => this.received.push(JSON.parse(String(data)) as Received));
  }

  /** Without an access token, the connection is anonymous and closes if its first subscription is refused. */
  static async open({ url, access }: { url: string; access?: string }): Promise<ViewerSocket> {
    const raw = new WebSocket(`${url.replace('http', 'ws')}/v1/ws?level=4`, 'hubbub.v1.json');
    onTestFinished(() => raw.close());
    const socket = new ViewerSocket(raw);
    await once(raw, 'open');
    if (access) {
      raw.send(JSON.stringify({ hello: { token: access, device: randomUUID() } }));
      await until(() => expect(socket.all('ready')).toHaveLength(1));
    }
    return socket;
  }

  /** Returns `subscribed`, or the error code. */
  async subscribe(request: { room?: string; name?: string; token?: string }): Promise<string> {
    const [id, start] = [++this.lastId, this.received.length];
    const response = () => this.received.slice(start).find(({ subscribed, error }) => subscribed ?? error?.id === id);
    this.socket.send(JSON.stringify({ subscribe: { id, ...request } }));
    await until(() => expect(response()).toBeDefined());
    return response()?.error?.code ?? 'subscribed';
  }

  all<Type extends keyof Received>(type: Type): NonNullable<Received[Type]>[] {
    return this.received.flatMap((message) => (message[type] ? [message[type]] : []));
  }

  /** Everything received so far, as JSON text. */
  text(): string {
    return JSON.stringify(this.received);
  }
}
