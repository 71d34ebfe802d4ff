// Follows the assistant's streamed answers in one room. Signals can be lost, so a gap, a reconnect or silence reloads the text.

import { AssistantApi } from './assistant';
import type { Client } from './client';
import { SYSTEM_USER } from './events';
import type { AssistantAnswer, RoomId, ServerEvent } from './types';

const SILENCE_MS = 3_000;

export class AnswerWatcher {
  private readonly api: AssistantApi;
  private readonly room: RoomId;
  private readonly onChange: (answers: AssistantAnswer[]) => void;
  private readonly unsubscribe: (() => void)[];
  private answers: AssistantAnswer[] = [];
  /** The signals received since the running reload began; null if none is running. */
  private received: AssistantAnswer[] | null = null;
  private mustReload = false;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isClosed = false;

  /** `onChange` gets the room's answer in progress and your summary. A finished answer leaves the list and arrives as a message. */
  constructor(client: Client, room: RoomId, onChange: (answers: AssistantAnswer[]) => void) {
    this.api = new AssistantApi(client.auth.ask);
    this.room = room;
    this.onChange = onChange;
    this.unsubscribe = [client.on('ready', () => void this.reload()), client.on('said', (event) => this.receive(event))];
    void this.reload();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
    for (const stop of this.unsubscribe) stop();
  }

  private receive(event: ServerEvent): void {
    if (!('signal' in event) || event.signal.user !== SYSTEM_USER || event.signal.kind !== 'assistant') return;
    const update = JSON.parse(event.signal.data) as AssistantAnswer;
    if (update.room !== this.room) return;
    this.received?.push(update);
    if (this.apply(update)) this.publish();
    else if (!this.received) void this.reload();
  }

  /** Returns false if an earlier signal is missing. */
  private apply(update: AssistantAnswer): boolean {
    const known = this.answers.find(({ id }) => id === update.id);
    if (known && update.version <= known.version) return true;
    if (update.version !== (known ? known.version + 1 : 0)) return false;
    // A room has one answer at a time, and a user one summary, so a new one replaces the last.
    const others = this.answers.filter(({ summary }) => Boolean(summary) !== Boolean(update.summary));
    this.answers = [...others, { ...update, text: (known?.text ?? '') + update.text }];
    return true;
  }

  private async reload(): Promise<void> {
    this.mustReload = true;
    if (this.received || this.isClosed) return;
    const received: AssistantAnswer[] = (this.received = []);
    this.mustReload = false;
    try {
      this.replace(await this.api.answers(this.room));
      for (const update of received) if (!this.apply(update)) this.mustReload = true;
    } catch (error) {
      if ((error as { code?: string }).code === 'not_found') this.answers = [];
      else this.mustReload = true;
    }
    this.received = null;
    this.publish();
  }

  /** A summary that the server has forgotten stays readable. If it was unfinished, its node has gone. */
  private replace(loaded: AssistantAnswer[]): void {
    const forgotten = loaded.some(({ summary }) => summary) ? undefined : this.answers.find(({ summary }) => summary);
    this.answers = forgotten ? [...loaded, { ...forgotten, outcome: forgotten.outcome ?? 'interrupted' }] : loaded;
  }

  private publish(): void {
    if (this.isClosed) return;
    clearTimeout(this.timer);
    if (this.mustReload || this.answers.some(({ outcome }) => !outcome)) this.timer = setTimeout(() => void this.reload(), SILENCE_MS);
    const visible = this.answers.filter(({ summary, outcome }) => summary || !outcome);
    this.onChange(visible.sort((a, b) => a.id.localeCompare(b.id)));
  }
}
