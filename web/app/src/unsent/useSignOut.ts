// Signing out, which erases this browser's unsent messages.

import { useLocation } from 'wouter';
import { useEncryptionHooks } from '../model/encryption';
import { useEngine } from '../model/use';
import { useUnsent } from './useUnsent';

export function useSignOut(): { unsentCount: number; signOut: () => void } {
  const engine = useEngine();
  const [, go] = useLocation();
  const unsent = useUnsent();
  const { signOut = (): void => void engine.logOut().then(() => go('/', { replace: true })) } = useEncryptionHooks();
  return { unsentCount: unsent.length, signOut };
}
