// What the SDK keeps only for servers of earlier releases.

import { RequestError } from './codes';
import type { ForbiddenReason } from './generated/types';

/** The errors that the SDK acts on and that servers before 0.5.0 send without a reason. */
const MESSAGES: readonly (readonly [RegExp, ForbiddenReason])[] = [
  [/^the call has ended$/, 'call_ended'],
  [/^the call is full.*LiveKit/, 'call_needs_livekit'],
  [/^the call is full/, 'call_full'],
  [/^the media server is unavailable/, 'media_server_unavailable'],
  [/^field `encrypted.recipients_at`: members/, 'recipients_changed'],
  [/^field `encrypted.recipients_at`: exceeds/, 'recipients_ahead'],
];

/** The reason of a failed request. This is the only function that reads an error's message, and only if the server sent no reason. */
export function reasonOf(error: unknown): ForbiddenReason | undefined {
  if (!(error instanceof RequestError)) return undefined;
  return (error.reason as ForbiddenReason | undefined) ?? MESSAGES.find(([pattern]) => pattern.test(error.message))?.[1];
}
