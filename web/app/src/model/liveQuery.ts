// Keeps the result of a request current: it repeats the request after a reconnect, and after each change that concerns the result.

import { RequestError, SYSTEM_USER, type Client, type ServerEvent, type ServerSignal } from '@hubbub/sdk';
import { covers, watchChanges, type Subject } from './outdated';

/** What makes a result out of date, besides a reconnect. */
export interface Follows<T> {
  /** The messages and users in the result. */
  shows?: (data: T) => readonly Subject[];
  /** Selects the frames that announce any other change, such as a new entry. */
  on?: (frame: ServerEvent) => boolean;
  /** The server does not announce every change of this result. */
  polls?: boolean;
}

export interface Result<T> {
  data?: T;
  error?: unknown;
}

/** A burst of changes causes one request. */
const BATCH_MS = 300;
const RETRY_MS = 2_000;
const POLL_MS = 30_000;

/** Selects the server's signals of one kind. Members' signals are ignored, because anyone can send them. */
export const onSignal =
  (kind: string, concerns: (signal: ServerSignal) => boolean = () => true) =>
  (frame: ServerEvent): boolean =>
    'signal' in frame && frame.signal.user === SYSTEM_USER && frame.signal.kind === kind && concerns(frame.signal);

export interface Source<T> {
  /** Gets the current result if that is up to date and only has to be extended. */
  load: (current?: T) => Promise<T>;
  follows: () => Follows<T>;
  onResult: (result: Result<T>) => void;
}

/** The first request is made at the next connection or `reload`. */
export class LiveQuery<T> {
  private data: T | undefined;
  /** The running request. It collects the changes that its response may lack. */
  private request: { changes: Subject[]; isOutdated: boolean } | undefined;
  /** `data` has something that was changed or withdrawn, so it must not outlast a failed request. */
  private isInvalid = false;
  private failures = 0;
  private batch: ReturnType<typeof setTimeout> | undefined;
  /** The next poll or retry. */
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly stops: (() => void)[];

  constructor(
    private readonly client: Client,
    private readonly source: Source<T>,
  ) {
    this.stops = [
      client.on('ready', () => this.reload()),
      client.on('said', (frame) => source.follows().on?.(frame) && this.reloadSoon()),
      watchChanges(client, (change) => this.onChange(change)),
    ];
  }

  reload(): void {
    void this.run();
  }

  extend(): void {
    void this.run(this.request || this.batch || this.failures > 0 ? undefined : this.data);
  }

  stop(): void {
    this.cancel();
    for (const stop of this.stops.splice(0)) stop();
  }

  private cancel(): void {
    clearTimeout(this.batch);
    clearTimeout(this.timer);
    this.batch = undefined;
    this.request = undefined;
  }

  /** Waits for a running request, so that frequent changes cannot keep a slow one from ever finishing. */
  reloadSoon(): void {
    if (this.stops.length === 0) return;
    if (this.request) this.request.isOutdated = true;
    else this.batch ??= setTimeout(() => this.reload(), BATCH_MS);
  }

  private shown(): readonly Subject[] {
    return (this.data !== undefined && this.source.follows().shows?.(this.data)) || [];
  }

  private onChange(change: Subject): void {
    if (!this.source.follows().shows) return;
    this.request?.changes.push(change);
    if (!this.shown().some((subject) => covers(change, subject))) return;
    this.isInvalid = true;
    this.reloadSoon();
  }

  private async run(current?: T): Promise<void> {
    if (this.stops.length === 0) return;
    this.cancel();
    const request = { changes: [], isOutdated: false };
    this.request = request;
    const result: Result<T> = await this.source.load(current).then(
      (data) => ({ data }),
      (error: unknown) => ({ error }),
    );
    if (this.request !== request) return;
    this.request = undefined;
    if ('error' in result) this.onFailure(result.error);
    else this.onData(result.data);
    for (const change of request.changes) this.onChange(change);
    if (request.isOutdated) this.reloadSoon();
  }

  private onData(data: T | undefined): void {
    this.data = data;
    this.isInvalid = false;
    this.failures = 0;
    this.source.onResult({ data });
    // Only members receive a room's events.
    const isUnannounced = this.shown().some(({ room }) => room !== undefined && !this.client.rooms.all.has(room));
    if (isUnannounced || this.source.follows().polls) this.reloadAfter(POLL_MS);
  }

  private onFailure(error: unknown): void {
    const isTemporary = error instanceof RequestError && error.temporary;
    if (this.isInvalid || !isTemporary) this.data = undefined;
    this.failures += 1;
    this.source.onResult({ data: this.data, error });
    // The random part keeps the pages that lost the same node from retrying together.
    const delayMs = Math.min(POLL_MS, RETRY_MS * 2 ** (this.failures - 1)) * (0.5 + Math.random());
    if (isTemporary) this.reloadAfter(Math.max(error.retryAfterMs ?? 0, delayMs));
  }

  /** Without a connection, the next one reloads. */
  private reloadAfter(delayMs: number): void {
    this.timer = setTimeout(() => {
      if (document.hidden) this.reloadAfter(POLL_MS);
      else if (this.client.connection.state === 'open') this.reload();
    }, delayMs);
  }
}
