// The server removes an upload that is not posted in time, but accepts a message that names it. The client must therefore refuse that message.

import { FilesApi, RequestError, type Attachment, type Auth } from '@hubbub/sdk';
import { codeOf } from '../words/errors';

/** The client's own error code. It is stored with the outbox entry. */
export const FILE_GONE = 'file_gone';

/** Rejects with a permanent error if the server lacks one of the files, and with a temporary one if it cannot be asked. */
export async function requireFiles(auth: Auth, attachments: readonly Attachment[]): Promise<void> {
  const api = new FilesApi(auth);
  try {
    await Promise.all(attachments.map(({ id }) => api.get(id)));
  } catch (error) {
    if (codeOf(error) === 'not_found')
      throw new RequestError(FILE_GONE, 'the server no longer has a file of this message; attach it again');
    // The user has lost access to the room. The server's response to the post gives the reason.
    if (['not_member', 'forbidden'].includes(codeOf(error))) return;
    // Any other error must not fail the entry: the server may have an earlier attempt, and "Try again" would post it twice.
    // `offline` is replaced too, because the outbox would retry it without a pause while the socket is open.
    const retryAfterMs = error instanceof RequestError ? error.retryAfterMs : undefined;
    throw new RequestError('unavailable', 'the files could not be checked; retry later', retryAfterMs);
  }
}
