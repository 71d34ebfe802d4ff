// Forwarded messages, and previews of links to messages.

import { uuidv7 } from './ids';
import type { Ask } from './rest';
import type { CurrentMessage, ForwardedMessage, ForwardMessage, Landed, RoomId } from './types';

/** `new SharingApi(client.auth.ask)`. */
export class SharingApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** Posts a forward to the room `to`, with `text` as its comment. A retry with the same `key` takes effect once. */
  forward(to: RoomId, { room, seq, text, original }: ForwardMessage, key: string = uuidv7()): Promise<Landed> {
    return this.ask(`/v1/rooms/${to}/forwards`, { method: 'POST', body: { room, seq, text, original }, key });
  }

  /** The original of the forward at `seq`, as it reads now, and its files. */
  original(room: RoomId, seq: number): Promise<ForwardedMessage> {
    return this.ask(`/v1/rooms/${room}/forwards/${seq}`);
  }

  /** A linked message. Rejects with `not_found` if it is gone or you may not read it. */
  preview(room: RoomId, seq: number): Promise<CurrentMessage> {
    return this.ask(`/v1/rooms/${room}/messages/${seq}/preview`);
  }
}
