// Groups uploads by the message that they were sent with, and tells which messages have failed.

import type { OutgoingMessage } from '@hubbub/sdk';
import type { Upload } from './store';

/** The uploads of each sent message, in the order of sending. */
export function byMessage(uploads: readonly Upload[]): Map<OutgoingMessage, Upload[]> {
  const groups = new Map<OutgoingMessage, Upload[]>();
  for (const upload of uploads) if (upload.message) groups.set(upload.message, [...(groups.get(upload.message) ?? []), upload]);
  return groups;
}

export const hasFailed = (group: readonly Upload[]): boolean =>
  group.some(({ error, willRetry, isStalled }) => isStalled || (error && !willRetry));
