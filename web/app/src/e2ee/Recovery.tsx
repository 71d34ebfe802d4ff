// Creates a recovery key, or unlocks this device with it or with another device.

import type { Reauthentication } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field, Notice, submitted } from '../components/Form';
import { ReauthenticateForm } from '../identity/ReauthenticateForm';
import { copyText } from '../model/clipboard';
import { getApp } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/e2ee';
import { call, useSession, type KeyStatus } from './session';

export default function Recovery(): ReactNode {
  const { status, problem } = useSession();
  const [proposed, setProposed] = useState<{ key: string; replaces: boolean } | null>(null);
  const [isResetting, setResetting] = useState(false);
  const { busy, error, run } = useBusy();
  if (proposed) return <NewKey value={proposed.key} replaces={proposed.replaces} onDone={() => setProposed(null)} />;
  if (problem) return <ErrorText>{t(`problem.${problem}`)}</ErrorText>;
  if (!status) return <Notice>{t('starting')}</Notice>;
  const propose = (): void =>
    void run(async () =>
      setProposed({ key: (await import('@hubbub/sdk/e2ee')).generateRecoveryKey(), replaces: status.backup !== 'none' }),
    );
  return (
    <div className="space-y-4">
      {!status.signed || status.backup === 'locked' ? (
        <Unlock status={status} />
      ) : status.backup === 'active' ? (
        <Notice>{status.unsavedKeys > 0 ? t('recovery.saving', { keys: status.unsavedKeys }) : t('recovery.active')}</Notice>
      ) : (
        <>
          <p className="text-sm text-ink-2">{t('recovery.why')}</p>
          <button type="button" className="btn btn-accent" disabled={busy} onClick={propose}>
            {t('recovery.create')}
          </button>
        </>
      )}
      <ErrorText>{error}</ErrorText>
      <div className="flex flex-wrap gap-2 border-t border-line pt-4">
        {status.signed && status.backup !== 'none' && (
          <button type="button" className="btn btn-danger" disabled={busy} onClick={propose}>
            {t('replace')}
          </button>
        )}
        <button type="button" className="btn btn-danger" onClick={() => setResetting(true)}>
          {t('reset')}
        </button>
      </div>
      {isResetting && (
        <Dialog title={t('reset')} onClose={() => setResetting(false)}>
          <p className="mb-4 text-sm text-ink-2">{t('reset.text')}</p>
          <ReauthenticateForm
            danger
            action={t('reset')}
            onConfirm={(proof) => call('resetIdentity', proof).then(() => setResetting(false))}
          />
        </Dialog>
      )}
    </div>
  );
}

function Unlock({ status }: { status: KeyStatus }): ReactNode {
  const keys = useSession((state) => state.restoredKeys);
  const { busy, error, run } = useBusy();
  const hasBackup = status.backup !== 'none';
  const restore = (event: FormEvent<HTMLFormElement>): void => {
    const key = submitted(event)('key');
    void run(() => call('restore', key).then(() => undefined), { wrong_code: t('unlock.wrong') });
  };
  const verify = (): void => void run(() => call('startVerification', getApp().me), { not_found: t('unlock.noDevice') });
  return (
    <form className="space-y-4" onSubmit={restore}>
      <p className="text-sm text-ink-2">{t(hasBackup ? 'unlock.why' : 'unlock.noBackup')}</p>
      {hasBackup && (
        <Field
          data-first
          required
          name="key"
          dir="ltr"
          label={t('recovery.key')}
          autoComplete="off"
          autoCapitalize="none"
          spellCheck={false}
        />
      )}
      <ErrorText>{error}</ErrorText>
      {busy && keys !== undefined && <Notice>{t('unlock.progress', { keys })}</Notice>}
      <div className="flex flex-wrap gap-2">
        {hasBackup && (
          <button type="submit" className="btn btn-accent" disabled={busy}>
            {t('unlock.restore')}
          </button>
        )}
        {!status.signed && (
          <button type="button" className="btn btn-quiet" disabled={busy} onClick={verify}>
            {t('unlock.device')}
          </button>
        )}
      </div>
    </form>
  );
}

/** The key takes effect only when the user says that they have saved it, so leaving this screen loses nothing. */
function NewKey({ value, replaces, onDone }: { value: string; replaces: boolean; onDone: () => void }): ReactNode {
  const { busy, error, run } = useBusy();
  const activate = (proof?: Reauthentication): Promise<void> => call('createRecoveryKey', { key: value, proof }).then(onDone);
  const [copied, setCopied] = useState<boolean | null>(null);
  return (
    <div className="space-y-4">
      <p className="text-sm text-ink-2">{t('recovery.save')}</p>
      <output
        dir="ltr"
        translate="no"
        aria-label={t('recovery.key')}
        className="block rounded-lg bg-panel p-3 text-center font-mono wrap-anywhere"
      >
        {value}
      </output>
      <ErrorText>{error ?? (copied === false && say('message.copyFailed'))}</ErrorText>
      <div className="flex flex-wrap justify-end gap-2">
        <button
          type="button"
          aria-live="polite"
          className="btn btn-quiet"
          onClick={() =>
            void copyText(value).then(
              () => setCopied(true),
              () => setCopied(false),
            )
          }
        >
          {copied ? say('link.copied') : t('recovery.copy')}
        </button>
        {!replaces && (
          <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(() => activate())}>
            {t('recovery.saved')}
          </button>
        )}
      </div>
      {replaces && (
        <>
          <p className="border-t border-line pt-4 text-sm text-ink-2">{t('replace.text')}</p>
          <ReauthenticateForm action={t('recovery.saved')} onConfirm={activate} />
        </>
      )}
    </div>
  );
}
