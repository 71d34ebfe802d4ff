// The unsent messages, kept up to date.

import { useFiles } from '../files/store';
import { useApp } from '../model/state';
import { unsentMessages, type UnsentMessage } from './messages';

export function useUnsent(): UnsentMessage[] {
  const outbox = useApp((state) => state.outbox);
  const uploads = useFiles((state) => state.uploads);
  return unsentMessages(outbox, uploads);
}
