// An administrator's confirmation for deleting an account. It leads to the list that shows the progress.

import { PrivacyApi, type UserId } from '@hubbub/sdk';
import { useLocation } from 'wouter';
import type { Confirmation } from '../components/Confirm';
import { useApi } from '../model/api';
import { t } from '../words/features/privacy';

export function useDeleteUser(user: UserId, name: string): Confirmation {
  const api = useApi(PrivacyApi);
  const [, go] = useLocation();
  const onConfirm = (): Promise<void> => api.deleteUser(user).then(() => go('/admin/deletions'));
  return { title: t('deleteUserTitle', { name }), text: t('deleteUserText'), action: t('delete'), danger: true, onConfirm };
}
