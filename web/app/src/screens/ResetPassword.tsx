// The page behind a password reset link.

import { useState, type FormEvent, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { ErrorText, submitted } from '../components/Form';
import { publicApi } from '../model/publicApi';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { useBusy } from '../rooms/useBusy';
import { newPassword, NewPasswordFields } from '../settings/Password';
import { say } from '../words';
import { t } from '../words/features/identity';
import { AuthLayout } from './AuthLayout';

export default function ResetPassword({ code }: { code: string }): ReactNode {
  const engine = useEngine();
  const [, go] = useLocation();
  const [changedFor, setChangedFor] = useState<string | null>(null);
  const { busy, error, run } = useBusy();
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    const value = submitted(event);
    void run(
      async () => {
        const password = newPassword(value);
        const signedOut = getApp().phase === 'out';
        const { name } = await publicApi().resetPassword(code, password);
        // A browser that is already signed in, perhaps as someone else, does not switch accounts.
        if (signedOut)
          await engine.logIn(name, password).then(
            () => go('/', { replace: true }),
            () => setChangedFor(name),
          );
        else setChangedFor(name);
      },
      { not_found: t('reset.invalid') },
    );
  };
  if (changedFor)
    return (
      <AuthLayout title={t('reset.doneTitle')} text={t('reset.done', { name: `@${changedFor}` })}>
        <Link href="/" replace className="btn btn-accent w-full">
          {say('form.continue')}
        </Link>
      </AuthLayout>
    );
  return (
    <AuthLayout title={t('reset.title')} text={say('reset.text')}>
      <form className="space-y-4" onSubmit={submit}>
        <NewPasswordFields />
        <ErrorText>{error}</ErrorText>
        <button type="submit" className="btn btn-accent w-full" disabled={busy}>
          {say('password.change')}
        </button>
      </form>
    </AuthLayout>
  );
}
