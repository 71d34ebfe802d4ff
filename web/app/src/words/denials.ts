// Translates moderation's refusals, which share the code `forbidden` and differ in their reason.

import type { ForbiddenReason } from '@hubbub/sdk';
import { say } from '.';

export interface Refusal {
  code?: string;
  message?: string;
  reason?: string | undefined;
  retryAfterMs?: number | undefined;
}

const CAUSES = {
  moderation_rule: 'rule',
  announcement_only: 'announcement',
  timed_out: 'timeout',
  banned: 'ban',
  target_banned: 'ban',
  blocked_link_creator: 'blockedInviter',
  blocked: 'block',
  not_a_contact: 'contact',
  target_declined: 'declined',
  too_many_rooms: 'ownRoomLimit',
  target_too_many_rooms: 'roomLimit',
  target_too_many_requests: 'requestLimit',
} as const satisfies Partial<Record<ForbiddenReason, string>>;

export function denialOf({ reason, message = '', retryAfterMs }: Refusal): string | undefined {
  if (reason === 'slow_mode' && retryAfterMs) return say('denied.slow', { seconds: Math.ceil(retryAfterMs / 1000) });
  const cause = CAUSES[reason as keyof typeof CAUSES];
  // A moderator's or a rule's own text follows the first colon. The server's advice about a contact is part of the translation.
  const quoted = reason === 'not_a_contact' ? undefined : /: (.+)/s.exec(message)?.[1];
  return cause && say(`denied.${cause}`) + (quoted ? ` ${say('message.reason', { reason: quoted })}` : '');
}
