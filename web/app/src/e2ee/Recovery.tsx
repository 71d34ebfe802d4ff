// Creates a recovery key, or unlocks this device with it or with another device.

import { useState, type FormEvent, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { ErrorText, Field, Notice, submitted } from '../components/Form';
import { copyText } from '../model/clipboard';
import { getApp } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/e2ee';
import { call, useSession, type KeyStatus } from './session';

export default function Recovery(): ReactNode {
  const { status, problem } = useSession();
  const [created, setCreated] = useState<string | null>(null);
  const [dialog, confirm] = useConfirm();
  const { busy, error, run } = useBusy();
  if (created) return <NewKey value={created} onSaved={() => setCreated(null)} />;
  if (problem) return <ErrorText>{t(`problem.${problem}`)}</ErrorText>;
  if (!status) return <Notice>{t('starting')}</Notice>;
  const create = (): Promise<void> => call('createRecoveryKey').then(setCreated);
  const danger = (name: 'replace' | 'reset', onConfirm: () => Promise<void>): ReactNode => (
    <button
      type="button"
      className="btn btn-danger"
      onClick={() => confirm({ title: t(name), text: t(`${name}.text`), action: t(name), danger: true, onConfirm })}
    >
      {t(name)}
    </button>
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
          <ErrorText>{error}</ErrorText>
          <button type="button" className="btn btn-accent" disabled={busy} onClick={() => void run(create)}>
            {t('recovery.create')}
          </button>
        </>
      )}
      <div className="flex flex-wrap gap-2 border-t border-line pt-4">
        {status.signed && status.backup !== 'none' && danger('replace', create)}
        {danger('reset', () => call('resetIdentity'))}
      </div>
      {dialog}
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

function NewKey({ value, onSaved }: { value: string; onSaved: () => void }): ReactNode {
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
      <ErrorText>{copied === false && say('message.copyFailed')}</ErrorText>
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
        <button type="button" className="btn btn-accent" onClick={onSaved}>
          {t('recovery.saved')}
        </button>
      </div>
    </div>
  );
}
