// Corrects an unsent message by moving it from the outbox back to its composer.

import { canWithdraw, type Entry, type OutgoingMessage } from '@hubbub/sdk';
import type { Engine } from '../model/engine';
import { composerKey } from '../model/threads';

/** The message, if a draft can hold all of it. */
export function revisablePost(entry: Entry): OutgoingMessage | undefined {
  const post = canWithdraw(entry) && 'post' in entry.act ? entry.act.post : undefined;
  return post && Object.keys(post).every((field) => ['text', 'reply', 'thread'].includes(field)) ? post : undefined;
}

/** Resolves to the message, or to undefined if it stays in the outbox. */
export async function revise(engine: Engine, entry: Entry): Promise<OutgoingMessage | undefined> {
  const post = revisablePost(entry);
  if (!post || !(await engine.withdraw(entry.cmid))) return undefined;
  engine.drafts.restore(composerKey(entry.room, post.thread?.root), post.text);
  return post;
}
