// Asks before a sign-out that erases unsent messages or unsaved document changes.

import type { ReactNode } from 'react';
import { Confirm } from '../components/Confirm';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { useSignOut } from './useSignOut';

export function SignOutPrompt({ onClose }: { onClose: () => void }): ReactNode {
  const { unsentCount: count, hasUnsavedDocuments, signOut } = useSignOut();
  const warning = [count > 0 && t('signOut.warning', { count }), hasUnsavedDocuments && t('signOut.documents')].filter(Boolean).join(' ');
  return (
    <Confirm
      title={say('me.signOut')}
      text={warning || (hasUnsavedDocuments === undefined ? '' : t('signOut.allSent'))}
      action={warning ? t('signOut.confirm') : say('me.signOut')}
      danger={warning !== ''}
      onConfirm={async () => signOut()}
      onClose={onClose}
    />
  );
}
