// Asks before a sign-out that erases unsent messages.

import type { ReactNode } from 'react';
import { Confirm } from '../components/Confirm';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { useSignOut } from './useSignOut';

export function SignOutPrompt({ onClose }: { onClose: () => void }): ReactNode {
  const { unsentCount: count, signOut } = useSignOut();
  return (
    <Confirm
      title={say('me.signOut')}
      text={count > 0 ? t('signOut.warning', { count }) : t('signOut.allSent')}
      action={count > 0 ? t('signOut.confirm') : say('me.signOut')}
      danger={count > 0}
      onConfirm={async () => signOut()}
      onClose={onClose}
    />
  );
}
