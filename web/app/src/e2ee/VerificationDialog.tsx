// The steps of an emoji comparison, with another user or another of the user's devices.

import type { VerificationState } from '@hubbub/sdk/e2ee';
import type { ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { useApp } from '../model/state';
import { usePerson } from '../model/use';
import { toastError, useBusy } from '../rooms/useBusy';
import { say, spoken } from '../words';
import { t } from '../words/features/e2ee';
import { call } from './session';

export function VerificationDialog({ state: { user, phase, emoji } }: { state: VerificationState }): ReactNode {
  const name = usePerson(user);
  const own = useApp((state) => state.me === user);
  const { busy, error, run } = useBusy();
  const dismiss = (): Promise<void> => call('dismissVerification').catch(toastError);
  const button = (label: string, style: string, act: () => Promise<void>): ReactNode => (
    <button type="button" className={`btn ${style}`} disabled={busy} onClick={() => void run(act)}>
      {label}
    </button>
  );
  const over = phase === 'done' || phase === 'cancelled' || phase === 'mismatch';
  return (
    <Dialog key={user} title={own ? t('verify.device') : t('verify.user', { name })} onClose={() => void dismiss()}>
      <div className="space-y-4">
        <p role="status" className={`text-sm ${phase === 'mismatch' ? 'text-danger' : 'text-ink-2'}`}>
          {t(own && phase === 'incoming' ? 'verify.incomingDevice' : `verify.${phase}`)}
        </p>
        {!over && emoji.length > 0 && (
          // Both sides must read the same order, whatever their language.
          <ol dir="ltr" className="flex flex-wrap justify-center gap-y-2 rounded-xl bg-panel p-3">
            {emoji.map(({ symbol, description }, index) => (
              <li key={index} className="text-center text-xs" style={{ width: '25%' }}>
                <span className="block" style={{ fontSize: '2.25rem' }}>
                  {symbol}
                </span>
                {spoken().language === 'en' && description}
              </li>
            ))}
          </ol>
        )}
        <ErrorText>{error}</ErrorText>
        <div className="flex flex-wrap justify-end gap-2">
          {phase !== 'compare' && button(over ? t('done') : say('form.cancel'), 'btn-quiet', dismiss)}
          {phase === 'incoming' && button(t('verify.accept'), 'btn-accent', () => call('acceptVerification'))}
          {phase === 'compare' && button(t('verify.differ'), 'btn-danger', () => call('confirmVerification', false))}
          {phase === 'compare' && button(t('verify.match'), 'btn-accent', () => call('confirmVerification', true))}
        </div>
      </div>
    </Dialog>
  );
}
