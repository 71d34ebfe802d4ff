// Outbox entries that wait for their files, and which later messages wait with them. Pure.

import type { ErrorData } from './codes';
import type { Entry } from './outbox';
import type { Attachment } from './types';

/** A file of a message that cannot be posted until all its files are uploaded. */
export interface PendingUpload {
  /** Its place among the files that the message was sent with. */
  index: number;
  name: string;
  size: number;
  /** What only the sender knows, such as a waveform. */
  details?: Partial<Attachment>;
  /** Why the upload failed. Unless `willRetry` is set, the entry has failed too. */
  error?: ErrorData;
  /** The upload keeps failing although the client is connected, and is retried automatically. */
  willRetry?: boolean;
}

const SMALL_BYTES_MAX = 10_000_000;
const SMALL_WAIT_MS = 60_000;
const LARGE_WAIT_MS = 10_000;

/** For how long a connected client holds back the text that was written after these files. */
export function waitMsOf(uploads: readonly PendingUpload[]): number {
  const bytes = uploads.reduce((sum, { size }) => sum + size, 0);
  return bytes <= SMALL_BYTES_MAX ? SMALL_WAIT_MS : LARGE_WAIT_MS;
}

/** Replaces an entry's files. The entry has failed for as long as one of them has. */
export function withUploads(entry: Entry, uploads: PendingUpload[]): Entry {
  const error = uploads.find((upload) => upload.error && !upload.willRetry)?.error;
  return { ...entry, uploads, error, state: error ? 'failed' : entry.after === null ? 'queued' : 'sent' };
}

/**
 * The entries of one room that may be sent now, in order. A message waits for the earlier uploads of its timeline or thread, unless they
 * have failed. If they are slow, only messages with files go on waiting.
 */
export function sendable(entries: readonly Entry[], isSlow: (entry: Entry) => boolean): Entry[] {
  const heldBack = new Map<number | undefined, 'all' | 'files'>();
  return entries.filter((entry) => {
    const { act, state, uploads } = entry;
    if (state === 'failed' || state === 'acked') return false;
    if (!('post' in act)) return true;
    const root = act.post.thread?.root;
    const held = heldBack.get(root);
    if (!uploads) return state === 'sent' || !held || (held === 'files' && !act.post.attachments?.length);
    if (!uploads.some(({ error }) => error)) heldBack.set(root, isSlow(entry) ? (held ?? 'files') : 'all');
    return false;
  });
}
