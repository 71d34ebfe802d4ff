// Changing the password.

import { LIMITS } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { ErrorText, Field, Notice, submitted } from '../components/Form';
import { useSecurity } from '../identity/useSecurity';
import { useManagement } from '../model/api';
import { passwordError } from '../model/signup';
import { useApp } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/identity';

export function Password(): ReactNode {
  const api = useManagement();
  const username = useApp((state) => state.people[state.me]?.name ?? '');
  const [changed, setChanged] = useState(false);
  const { busy, error, run } = useBusy();
  const security = useSecurity().data;
  if (security?.password === false) return <Notice>{t('password.external')}</Notice>;
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    const form = event.currentTarget;
    const value = submitted(event);
    setChanged(false);
    void run(
      async () => {
        await api.changePassword(value('current'), newPassword(value, username));
        form.reset();
        setChanged(true);
      },
      { wrong_password: say('password.wrong') },
    );
  };
  return (
    <form className="space-y-4" onSubmit={submit}>
      {/* Tells password managers which entry to update. */}
      <input hidden readOnly autoComplete="username" value={username} />
      <Field name="current" label={say('password.current')} type="password" dir="ltr" autoComplete="current-password" required />
      <NewPasswordFields />
      <p className="text-sm text-ink-2">{t('password.effects')}</p>
      <ErrorText>{error}</ErrorText>
      {changed && <Notice>{t('password.changed')}</Notice>}
      <button type="submit" className="btn btn-accent" disabled={busy}>
        {say('password.change')}
      </button>
    </form>
  );
}

export function NewPasswordFields(): ReactNode {
  return (
    <>
      <Field
        name="password"
        label={t('password.new')}
        hint={say('sign.passwordHint', { least: LIMITS.PASSWORD_BYTES_MIN })}
        type="password"
        dir="ltr"
        autoComplete="new-password"
        required
      />
      <Field name="confirmation" label={t('password.confirm')} type="password" dir="ltr" autoComplete="new-password" required />
    </>
  );
}

/** Reads `NewPasswordFields`. Throws a message for the user if the password is invalid or mistyped. */
export function newPassword(value: (name: string) => string, username: string = ''): string {
  const password = value('password');
  const error =
    passwordError(password, username) ?? (password.normalize() === value('confirmation').normalize() ? null : t('password.mismatch'));
  if (error) throw new Error(error);
  return password;
}
