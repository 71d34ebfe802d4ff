// Compares what a client's listener has received from one room with the server's history.

import { isDeepStrictEqual } from 'node:util';
import type { Cluster, Message } from './cluster';
import type { DriverClient } from './driver-process';

/** A client delivered or stored the wrong messages. Unlike a timeout, this proves a bug. */
export class TranscriptMismatch extends Error {}

/** Throws at the first item of `actual` that differs from `expected`. `actual` may be shorter. */
export function expectPrefix<T>(subject: string, actual: T[], expected: T[]): void {
  const index = actual.findIndex((item, at) => !isDeepStrictEqual(item, expected[at]));
  if (index < 0) return;
  const show = (item: T | undefined): string => JSON.stringify(item)?.slice(0, 200) ?? 'nothing';
  throw new TranscriptMismatch(`${subject}, position ${index + 1}: expected ${show(expected[index])}, got ${show(actual[index])}`);
}

export class Transcript {
  private readonly stored: Message[] = [];
  private readonly excluded: [number, number][] = [];
  private verified = 0;

  /** The client must deliver the room's messages above `after`. */
  constructor(
    private readonly cluster: Cluster,
    readonly client: DriverClient,
    readonly room: string,
    private readonly after: number,
  ) {}

  /** The client must not deliver the messages above `after` and up to `to`. */
  exclude(after: number, to: number = Infinity): void {
    this.excluded.push([after, to]);
  }

  /** How many of the messages that were stored at the last `load` the client has yet to deliver. */
  get missing(): number {
    return this.expected.length - this.client.transcript(this.room).length;
  }

  async load(): Promise<void> {
    const newest = (): number => this.stored.at(-1)?.seq ?? this.after;
    const messages = await this.cluster.messages(this.room, newest());
    // A concurrent call may have added some of them.
    this.stored.push(...messages.filter(({ seq }) => seq > newest()));
  }

  /** Throws a `TranscriptMismatch` unless the messages delivered so far are the start of the expected ones. */
  async verify(): Promise<void> {
    const actual = this.client.transcript(this.room);
    if (actual.length === this.verified) return;
    if (actual.length > this.expected.length) await this.load();
    expectPrefix(`the transcript of room …${this.room.slice(-6)}`, actual, this.expected);
    this.verified = actual.length;
  }

  private get expected(): Message[] {
    return this.stored.filter(({ seq }) => !this.excluded.some(([after, to]) => seq > after && seq <= to));
  }
}
