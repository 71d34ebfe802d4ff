// A viewer's writes as promises. The outbox keeps their order and resends them, so that each is stored once.

import { RequestError } from '../codes';
import { MemoryOutbox, Outbox, type AddOptions } from '../outbox';
import type { Act, Done, Event, Order } from '../types';
import type { ViewerConnection } from './connection';

export class Sender {
  private readonly connection: ViewerConnection;
  private readonly outbox: Outbox;
  private readonly pending = new Map<Act, { resolve: (seq: number) => void; reject: (error: unknown) => void }>();

  constructor(connection: ViewerConnection, head: () => number) {
    this.connection = connection;
    this.outbox = new Outbox({ store: new MemoryOutbox(), send: (order, act) => this.transmit(order, act), headOf: head });
    this.outbox.hold(true);
    this.outbox.on('failed', ({ cmid }) => void this.outbox.discard(cmid));
    connection.on('state', (state) => {
      this.outbox.setOnline(state === 'live');
      if (!connection.running || state === 'waiting')
        this.abandon(new RequestError('offline', `the viewer stopped (${state}) before the server confirmed the request`));
    });
    connection.on('userChanged', () =>
      this.abandon(new RequestError('login_revoked', 'the user changed before the server confirmed the request')),
    );
  }

  /** Resolves with the event's seq. */
  send(room: string, act: Act, options?: AddOptions): Promise<number> {
    return new Promise<number>((resolve, reject) => {
      this.pending.set(act, { resolve, reject });
      // A repeat enters the outbox only after a delay, in which it may have been abandoned.
      this.outbox.add(room, act, options).then(({ cmid }) => this.pending.has(act) || this.outbox.seen(cmid), reject);
    }).finally(() => this.pending.delete(act));
  }

  /** The user's own event confirms a request whose response was lost. */
  confirm({ cmid, seq }: Pick<Event, 'cmid' | 'seq'>): void {
    const entry = this.outbox.entries.find((each) => each.cmid === cmid);
    if (entry) this.pending.get(entry.act)?.resolve(seq);
    this.outbox.seen(cmid);
  }

  private async transmit(order: Omit<Order, 'id'>, act: Act): Promise<Done> {
    const [name, body] = Object.entries(act)[0]!;
    try {
      // The outbox may have begun to send an entry just before it was abandoned.
      if (!this.pending.has(act)) throw new RequestError('offline', 'the request was abandoned');
      const response = await this.connection.request(name, { ...order, ...body });
      if (!('ok' in response)) throw new RequestError('bad_answer', `unexpected response to ${name}`);
      this.confirm({ cmid: order.cmid, seq: response.ok.seq ?? 0 });
      return response.ok;
    } catch (error) {
      if (error instanceof RequestError && !error.temporary) this.pending.get(act)?.reject(error);
      throw error;
    }
  }

  private abandon(error: RequestError): void {
    for (const { reject } of this.pending.values()) reject(error);
    for (const { cmid } of this.outbox.entries) void this.outbox.discard(cmid);
  }
}
