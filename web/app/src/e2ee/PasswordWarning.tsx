// Warns that a password change deletes the keys of the user's other devices, unless there is a backup.

import type { ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { t } from '../words/features/e2ee';
import { useSession } from './session';

export default function PasswordWarning(): ReactNode {
  const isAtRisk = useSession(({ status, problem }) => (status ? status.backup !== 'active' : problem !== undefined));
  return isAtRisk && <ErrorText>{t('password.warning')}</ErrorText>;
}
