// Reports changes to the user's credentials, and asks for a review of suspended ones after a sign-in. An idle page loads neither part.

import { watchSignal } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { getApp, toast } from '../model/state';
import { useEngine } from '../model/use';
import { optional } from '../shell/lazy';

const CredentialReview = optional(() => import('./CredentialReview'));

interface Props {
  /** A suspension ends every session, so only a new one can find something to review. */
  isNewSession: boolean;
}

/** With a dialog or a confirmation on the screen, the user has probably just made the change. */
const isOwnChange = (): boolean => Boolean(getApp().toast ?? document.querySelector('dialog[open]'));

async function showAlert(): Promise<void> {
  if (isOwnChange()) return;
  const { t } = await import('../words/features/recovery');
  // The signal precedes the response to the change, whose confirmation may have appeared meanwhile.
  if (!isOwnChange()) toast(t('alert'));
}

export function CredentialAlerts({ isNewSession }: Props): ReactNode {
  const { client } = useEngine();
  // If the text cannot be loaded, the notice still arrives by e-mail and in the security settings.
  useEffect(() => watchSignal(client, 'credentials', () => void showAlert().catch(() => undefined)), [client]);
  return isNewSession && <CredentialReview />;
}
