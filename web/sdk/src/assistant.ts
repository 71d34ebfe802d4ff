// The AI assistant's routes, and the details of its posted answers.

import { ASSISTANT_USER, messageOf } from './events';
import type { Ask } from './rest';
import type {
  AssistantAnswer,
  AssistantAnswers,
  AssistantInfo,
  AssistantOutcome,
  Event,
  RoomAssistant,
  RoomId,
  StartSummary,
  UpdateRoomAssistant,
} from './types';

export class AssistantApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** The other methods fail with `not_found` on a server without an assistant. */
  info(): Promise<AssistantInfo> {
    return this.ask('/v1/assistant');
  }

  settings(room: RoomId): Promise<RoomAssistant> {
    return this.ask(`/v1/rooms/${room}/assistant`);
  }

  update(room: RoomId, changes: UpdateRoomAssistant): Promise<RoomAssistant> {
    return this.ask(`/v1/rooms/${room}/assistant`, { method: 'PATCH', body: changes });
  }

  /** The answers in progress and your latest summary, each with its text so far. */
  async answers(room: RoomId): Promise<AssistantAnswer[]> {
    return (await this.ask<AssistantAnswers>(`/v1/rooms/${room}/assistant/answers`)).answers;
  }

  /** Stops an answer or summary, or discards a finished summary. */
  stop(room: RoomId, id: string): Promise<void> {
    return this.ask(`/v1/rooms/${room}/assistant/answers/${id}`, { method: 'DELETE' });
  }

  /** Resolves when the summary has started. Its text arrives through `AnswerWatcher` or `answers`. */
  summarize(room: RoomId, request: StartSummary = {}): Promise<AssistantAnswer> {
    return this.ask(`/v1/rooms/${room}/assistant/summaries`, { method: 'POST', body: request });
  }
}

export interface PostedAnswer {
  /** The seq of the question. */
  question: number;
  outcome: AssistantOutcome;
  /** The seqs of the earlier messages that the model was given as `[1]`, `[2]` and so on. */
  sources: number[];
  /** The model's text, without the English notice and source links that end the message. */
  text: string;
}

/** Null unless the event is an answer of the assistant. */
export function postedAnswerOf(event: Event): PostedAnswer | null {
  const message = event.user === ASSISTANT_USER ? messageOf(event) : null;
  const details = message?.custom?.assistant as (Omit<PostedAnswer, 'text'> & { length: number }) | undefined;
  if (!message || !details || !Array.isArray(details.sources)) return null;
  const { question, outcome, sources, length } = details;
  return { question, outcome, sources, text: Array.from(message.text).slice(0, length).join('') };
}
