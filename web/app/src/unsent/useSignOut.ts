// Signing out, which erases this browser's unsent messages.

import { useLocation } from 'wouter';
import { useEncryptionHooks } from '../model/encryption';
import { useApp } from '../model/state';
import { unsentUploads } from '../model/unsent';
import { useEngine } from '../model/use';
import { unsentMessages } from './messages';

/** `unsentCount` includes the messages whose files another tab is uploading. */
export function useSignOut(): { unsentCount: number; signOut: () => void } {
  const engine = useEngine();
  const [, go] = useLocation();
  const outbox = useApp((state) => state.outbox);
  const { signOut = (): void => void engine.logOut().then(() => go('/', { replace: true })) } = useEncryptionHooks();
  return { unsentCount: unsentMessages(outbox, []).length + unsentUploads.keys().length, signOut };
}
