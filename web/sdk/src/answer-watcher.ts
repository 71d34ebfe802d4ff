// Follows the assistant's streamed answers in one room.

import { AssistantApi } from './assistant';
import type { Client } from './client';
import { LiveWatcher } from './live-watcher';
import type { AssistantAnswer, RoomId } from './types';

export class AnswerWatcher {
  private readonly watcher: LiveWatcher<AssistantAnswer>;

  /** `onChange` gets the room's answer in progress and your summary. A finished answer leaves the list and arrives as a message. */
  constructor(client: Client, room: RoomId, onChange: (answers: AssistantAnswer[]) => void) {
    const api = new AssistantApi(client.auth.ask);
    this.watcher = new LiveWatcher<AssistantAnswer>(client, room, {
      signal: 'assistant',
      load: () => api.answers(room),
      merge: keepSummary,
      // A room has one answer at a time, and a user one summary, so a new one replaces the last.
      keeps: (answer, update) => Boolean(answer.summary) !== Boolean(update.summary),
      onChange: (answers) => {
        const visible = answers.filter(({ summary, outcome }) => summary || !outcome);
        onChange(visible.sort((a, b) => a.id.localeCompare(b.id)));
      },
    });
  }

  close(): void {
    this.watcher.close();
  }
}

/** A summary that the server has forgotten stays readable. If it was unfinished, its node has gone. */
function keepSummary(loaded: AssistantAnswer[], known: AssistantAnswer[]): AssistantAnswer[] {
  const forgotten = loaded.some(({ summary }) => summary) ? undefined : known.find(({ summary }) => summary);
  return forgotten ? [...loaded, { ...forgotten, outcome: forgotten.outcome ?? 'interrupted' }] : loaded;
}
