// Corrects an unsent message by moving it from the outbox back to its composer.

import { canWithdraw, type Entry, type Event, type OutgoingMessage } from '@hubbub/sdk';
import type { Engine } from '../model/engine';
import { composerKey, useThreads } from '../model/threads';

/** The message, if a draft can hold all of it. */
export function revisablePost(entry: Entry): OutgoingMessage | undefined {
  const post = canWithdraw(entry) && 'post' in entry.act ? entry.act.post : undefined;
  return post && Object.keys(post).every((field) => ['text', 'reply', 'thread'].includes(field)) ? post : undefined;
}

/** Whether a refused message is older than `last`, the user's last one in the log. A cmid begins with the time of writing. */
export const isSuperseded = ({ state, cmid }: Entry, last: Event | undefined): boolean => state === 'failed' && !!last && cmid < last.cmid;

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
