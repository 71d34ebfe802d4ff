// Signs out at once if all keys are in the backup, and otherwise warns first.

import { useEffect, useEffectEvent, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { Dialog } from '../components/Dialog';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/e2ee';
import { call, showDialog, useSession } from './session';

/** Signing out must work offline, and when the tab with the keys hangs. */
const WAIT_MS = 8_000;

const attempt = <T,>(work: Promise<T>): Promise<T | undefined> =>
  Promise.race([work.catch(() => undefined), new Promise<undefined>((resolve) => setTimeout(resolve, WAIT_MS))]);

async function isBackedUp(): Promise<boolean> {
  if (useSession.getState().problem === 'insecure') return true;
  await attempt(call('sync'));
  const status = await attempt(call('status'));
  return status?.backup === 'active' && status.unsavedKeys === 0;
}

export function SignOutDialog(): ReactNode {
  const engine = useEngine();
  const [, go] = useLocation();
  const { busy, run } = useBusy();
  const { data: backedUp } = useLoad('backup', isBackedUp);
  const signOut = (): void =>
    void run(async () => {
      await attempt(call('signOut'));
      await engine.logOut();
      go('/', { replace: true });
    });
  const onBackedUp = useEffectEvent(signOut);
  useEffect(() => {
    if (backedUp) onBackedUp();
  }, [backedUp]);
  return (
    <Dialog title={say('me.signOut')} onClose={() => showDialog(undefined)}>
      <p role="status" className="text-sm text-ink-2">
        {t(backedUp === false ? 'signOut.warning' : 'signOut.checking')}
      </p>
      {backedUp === false && (
        <div className="mt-4 flex flex-wrap justify-end gap-2">
          <button type="button" className="btn btn-danger" disabled={busy} onClick={signOut}>
            {t('signOut.anyway')}
          </button>
          <button type="button" className="btn btn-accent" disabled={busy} onClick={() => showDialog('recovery')}>
            {t('recovery.setUp')}
          </button>
        </div>
      )}
    </Dialog>
  );
}
