// The unsent messages, kept up to date.

import { useApp } from '../model/state';
import { unsentMessages, type UnsentMessage } from './messages';

export function useUnsent(): UnsentMessage[] {
  return unsentMessages(useApp((state) => state.outbox));
}
