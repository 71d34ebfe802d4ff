// Applies an event to a loaded row of the inbox.

import { isCustomOnly } from '../events';
import type { Event, InboxRoom } from '../types';

/** Returns undefined if only the server knows the result. A changed row has no `unread`, because the client counts that itself. */
export function applyToRow(row: InboxRoom, { seq, ordinal, at, user, body }: Event): InboxRoom | undefined {
  if (seq <= row.head) return row;
  if (seq > row.head + 1 || body === 'erased') return undefined;
  const next = { ...row, head: seq, ordinal, at, unread: undefined };
  if ('message' in body) {
    if (isCustomOnly(body.message)) return next;
    const { encrypted, origin, converted: _converted, rewritten: _rewritten, silent: _silent, ...content } = body.message;
    const author = row.participants.find((each) => each.user === user);
    return origin ? undefined : { ...next, last_message: { ...content, seq, user, at, author, encrypted: encrypted && true } };
  }
  const last = row.last_message;
  if ('edit' in body && body.edit.target === last?.seq) return { ...next, last_message: { ...last, text: body.edit.text, edited_at: at } };
  // The edit may give text to a newer message that had only custom data.
  if ('edit' in body && body.edit.target > (last?.seq ?? 0)) return undefined;
  const { target } = Object.values(body)[0] as { target?: number };
  return target === undefined || target === last?.seq ? undefined : next;
}
