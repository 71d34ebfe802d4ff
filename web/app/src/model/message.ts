// What a message says now.

import { messageOf, SYSTEM_USER, type Attachment, type Event, type Marks, type RoomLog, type UserId } from '@hubbub/sdk';
import { isEncrypted, useEncryptionHooks } from './encryption';

/** `imported` text uses Slack's markup. An edit replaces it with typed text. */
export interface Content {
  text: string;
  imported: boolean;
  /** In an encrypted room, these replace the message's own. */
  attachments?: Attachment[];
  /** The message is not decrypted, and `text` says why. */
  unreadable?: boolean;
  /** A reason to doubt who sent an encrypted message. */
  warning?: string;
  /** A lesser doubt, which is normal for restored history. */
  note?: string;
}

export function contentOf(event: Event | null, marks: Marks): Content {
  const message = event && !marks.deleted ? messageOf(event) : null;
  const edit = message && marks.edits.at(-1);
  // The server writes a room's call history in plaintext, under its own name.
  if (event && message && !(event.user === SYSTEM_USER && message.custom?.call) && isEncrypted(event.room))
    return (
      useEncryptionHooks.getState().reveal?.(event, edit ?? undefined) ?? { text: '…', imported: false, unreadable: true, attachments: [] }
    );
  return { text: edit?.text ?? message?.text ?? '', imported: message?.origin != null && !message.converted && !edit };
}

/**
 * History has no deleted messages, so a placeholder stays only while its room is open, whatever this browser has cached. An author keeps
 * the placeholder of a message that a moderator deleted, because it gives the reason.
 */
export function withoutEarlierDeletions(events: readonly Event[], marks: RoomLog['marks'], openedAt: number, me: UserId): Event[] {
  return events.filter(({ seq, user }) => {
    const deleted = marks.get(seq)?.deleted;
    return !deleted || deleted.seq > openedAt || (user === me && deleted.user !== me && deleted.user !== SYSTEM_USER);
  });
}
