// Checks decrypted attachments. The server cannot validate them, and a wrong type would break the screen of every member.

import type { Attachment } from '@hubbub/sdk';

const ATTACHMENTS_MAX = 10;

function isAttachment(value: unknown): value is Attachment {
  const {
    id,
    name,
    content_type,
    size,
    secret = '',
    placeholder = '',
    width = 0,
    height = 0,
    duration_ms = 0,
    waveform = [],
  } = (value ?? {}) as Record<string, unknown>;
  return (
    [id, name, content_type, secret, placeholder].every((field) => typeof field === 'string') &&
    // The id becomes part of a request's path.
    /^[\da-f-]{36}$/.test(id as string) &&
    Array.isArray(waveform) &&
    [size, width, height, duration_ms, ...waveform].every(
      (field) => typeof field === 'number' && field >= 0 && field <= Number.MAX_SAFE_INTEGER,
    )
  );
}

export const validAttachments = (value: unknown): Attachment[] =>
  Array.isArray(value) ? value.slice(0, ATTACHMENTS_MAX).filter(isAttachment) : [];
