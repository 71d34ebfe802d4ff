// Corrects an unsent message by moving it from the outbox back to its composer.

import { canWithdraw, uuidv7, type Entry, type Event, type OutgoingMessage } from '@hubbub/sdk';
import type { Engine } from '../model/engine';
import { composerKey, useThreads } from '../model/threads';

/** The message, if a draft can hold all of it. */
export function revisablePost(entry: Entry): OutgoingMessage | undefined {
  const post = canWithdraw(entry) && 'post' in entry.act ? entry.act.post : undefined;
  return post && Object.keys(post).every((field) => ['text', 'reply', 'thread'].includes(field)) ? post : undefined;
}

/** A cmid begins with the time of writing, unless the server derived it from an idempotency key (UUID version 8). */
export const isWrittenBefore = (cmid: string, other: Event | Entry): boolean =>
  cmid < (other.cmid[14] === '8' ? uuidv7(other.at) : other.cmid);

/** Whether a refused message is older than `last`, the user's last one in the log. */
export const isSuperseded = ({ state, cmid }: Entry, last: Event | undefined): boolean =>
  state === 'failed' && !!last && isWrittenBefore(cmid, last);

/** Outside a thread, the caller must restore the quote. */
export function restoreDraft({ drafts }: Engine, composer: string, post: OutgoingMessage): void {
  drafts.restore(composer, post.text);
  if (post.thread) useThreads.setState({ revised: { [composer]: post } });
}

/** Resolves to the message, or to undefined if it stays in the outbox. */
export async function revise(engine: Engine, entry: Entry): Promise<OutgoingMessage | undefined> {
  const post = revisablePost(entry);
  if (!post || !(await engine.withdraw(entry.cmid))) return undefined;
  restoreDraft(engine, composerKey(entry.room, post.thread?.root), post);
  return post;
}
