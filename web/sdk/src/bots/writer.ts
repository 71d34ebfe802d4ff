// Streams a bot's message. It batches appends, retries, and opens the stream again if its node has lost it.

import { backoff } from '../backoff';
import type { Client } from '../client';
import type { RequestError } from '../codes';
import { uuidv7 } from '../ids';
import type { Ask } from '../rest';
import type { Custom, RoomId, StreamStatus, Thread } from '../types';
import { withButtons, type Button } from './buttons';

/** With the back-off, about a minute. */
const ATTEMPTS = 12;
/** A longer request could exceed a WebSocket message once it is escaped. */
const RPC_LENGTH_MAX = 16_000;

/** The options of `openStream`. */
export interface StreamOptions {
  /** The seq of the message to answer. */
  reply?: number;
  /** The thread to write in. */
  thread?: Thread;
  /** Streams with the same key store one message. Derive it from the question to answer only once. */
  key?: string;
}

/** The options of `StreamWriter.finish`. */
export interface FinishOptions {
  /** Replaces the streamed text. */
  text?: string;
  /** Shown below the message. */
  buttons?: readonly Button[];
  /** Your own data. */
  custom?: Custom;
}

type Action = 'open' | 'append' | 'finish' | 'cancel';

/** Starts a message as a bot. `via` is the bot's `Client`, whose socket is used while it is open, or an `Ask` that acts as the bot. */
export async function openStream(via: Client | Ask, room: RoomId, options: StreamOptions = {}): Promise<StreamWriter> {
  const writer = new StreamWriter(via, room, options);
  await writer.flush();
  return writer;
}

/** A message that is being streamed. After 60 s without a request, the server stores the text so far. */
export class StreamWriter {
  private readonly via: Client | Ask;
  private readonly room: RoomId;
  private readonly options: StreamOptions;
  private text = '';
  /** The part of `text` that the server has, in UTF-16 units and in UTF-8 bytes. */
  private sent = { units: 0, bytes: 0 };
  private status: StreamStatus | null = null;
  private mustOpen = true;
  private queue: Promise<void> = Promise.resolve();
  private isQueued = false;
  private failure: Error | null = null;

  constructor(via: Client | Ask, room: RoomId, options: StreamOptions) {
    this.via = via;
    this.room = room;
    this.options = { ...options, key: options.key ?? uuidv7() };
  }

  /** Whether the stream has ended, also if an earlier one with its key did. Further text is ignored. */
  get hasEnded(): boolean {
    return Boolean(this.status?.outcome);
  }

  /** Adds text and returns at once. Empty text keeps the stream open. It throws if earlier text was refused. */
  append(text: string): void {
    if (this.failure) throw this.failure;
    this.text += text;
    if (this.isQueued) return;
    this.isQueued = true;
    this.queue = this.queue.then(() => this.sendText()).catch((error: Error) => void (this.failure = error));
  }

  /** Resolves when the server has all text. */
  async flush(): Promise<void> {
    this.append('');
    await this.queue;
    if (this.failure) throw this.failure;
  }

  /** Stores the message. The `outcome` is `interrupted` if the server had already stored the text so far. */
  async finish({ text = this.text, buttons, custom }: FinishOptions = {}): Promise<StreamStatus> {
    await this.queue;
    await this.attempt(() => this.call('finish', { text, custom: buttons ? withButtons(buttons, custom) : custom }));
    return this.status!;
  }

  /** Discards the stream without a message. */
  async cancel(): Promise<void> {
    await this.queue;
    if (this.hasEnded) return;
    await this.discard();
    this.status = { ...this.status!, outcome: 'cancelled' };
  }

  private async discard(): Promise<void> {
    await this.call('cancel', {}).catch((error: RequestError) => {
      if (error.code !== 'not_found') throw error;
    });
  }

  private async sendText(): Promise<void> {
    this.isQueued = false;
    await this.attempt(async () => {
      // Half a surrogate pair waits for its other half.
      const text = this.text.slice(this.sent.units).replace(/[\ud800-\udbff]$/, '');
      const status = await this.call('append', { text, offset: this.sent.bytes });
      this.sent = { units: this.sent.units + text.length, bytes: this.sent.bytes + new TextEncoder().encode(text).length };
      return status;
    });
  }

  private async attempt(request: () => Promise<StreamStatus>): Promise<void> {
    for (let failures = 0, hasConflict = false; !this.hasEnded; failures++) {
      try {
        // The server holds other text, such as this bot's from before a restart.
        if (hasConflict) await this.discard();
        if (this.mustOpen) this.status = await this.call('open', { ...this.options, text: this.text.slice(0, this.sent.units) });
        this.mustOpen = false;
        if (!this.hasEnded) this.status = await request();
        return;
      } catch (caught) {
        const error = caught as RequestError;
        hasConflict = error.code === 'id_conflict';
        const isLost = hasConflict || (!this.mustOpen && error.code === 'not_found');
        if (failures >= ATTEMPTS || !(isLost || error.temporary)) throw error;
        this.mustOpen ||= isLost;
        if (!isLost) await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? backoff(failures, Math.random())));
      }
    }
  }

  private call(action: Action, body: object): Promise<StreamStatus> {
    const { via, room } = this;
    const id = action === 'open' ? undefined : this.status?.id;
    if (typeof via !== 'function' && via.connection.state === 'open' && JSON.stringify(body).length <= RPC_LENGTH_MAX)
      return via.rpc(room, 'streams', { [action]: { id, ...body } });
    const [ask, path] = [typeof via === 'function' ? via : via.auth.ask, `/v1/rooms/${room}/streams`];
    if (action === 'cancel') return ask(`${path}/${id}`, { method: 'DELETE' });
    return ask(action === 'open' ? path : `${path}/${id}/${action}`, { method: 'POST', body });
  }
}
