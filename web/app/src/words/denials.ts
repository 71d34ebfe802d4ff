// Translates the refusals that share the code `forbidden` and differ in their reason.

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
  slow_mode: 'slowMode',
  over_budget: 'busy',
  not_permitted: 'notPermitted',
  suspended: 'suspended',
  account_disabled: 'disabled',
  sign_up_closed: 'signUpClosed',
  passwords_disabled: 'passwords',
  link_needs_account: 'needsAccount',
  link_already_used: 'linkUsed',
  only_sign_in_method: 'onlySignIn',
  protected_role: 'protected',
} as const satisfies Partial<Record<ForbiddenReason, string>>;

/** The reasons whose message ends with a moderator's or a rule's own text, after the first colon. */
const QUOTING: ReadonlySet<string | undefined> = new Set<ForbiddenReason>(['moderation_rule', 'timed_out', 'banned']);

export function denialOf({ reason, message = '', retryAfterMs }: Refusal): string | undefined {
  if (reason === 'slow_mode' && retryAfterMs) return say('denied.slow', { seconds: Math.ceil(retryAfterMs / 1000) });
  const cause = CAUSES[reason as keyof typeof CAUSES];
  const quoted = QUOTING.has(reason) ? /: (.+)/s.exec(message)?.[1] : undefined;
  return cause && say(`denied.${cause}`) + (quoted ? ` ${say('message.reason', { reason: quoted })}` : '');
}
