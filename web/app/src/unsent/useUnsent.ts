// The unsent messages, kept up to date.

import { useUploads } from '../files/useUploads';
import { useApp } from '../model/state';
import { unsentMessages, type UnsentMessage } from './messages';

export function useUnsent(): UnsentMessage[] {
  const outbox = useApp((state) => state.outbox);
  const uploads = useUploads();
  return unsentMessages(outbox, uploads);
}
