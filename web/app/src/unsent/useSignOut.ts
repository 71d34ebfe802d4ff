// Signing out, which erases this browser's unsent messages and unsaved document changes.

import { useLocation } from 'wouter';
import { useEncryptionHooks } from '../model/encryption';
import { hasUnsavedDocuments } from '../model/unsent';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { useUnsent } from './useUnsent';

export function useSignOut(): { unsentCount: number; hasUnsavedDocuments?: boolean; signOut: () => void } {
  const engine = useEngine();
  const [, go] = useLocation();
  const unsent = useUnsent();
  const { signOut = (): void => void engine.logOut().then(() => go('/', { replace: true })) } = useEncryptionHooks();
  const documents = useLoad('unsaved documents', hasUnsavedDocuments);
  return { unsentCount: unsent.length, hasUnsavedDocuments: documents.data, signOut };
}
