// The pages under /email. Each waits for a click, because mail scanners open links.

import { useState, type FormEvent, type ReactNode } from 'react';
import { Link, Redirect } from 'wouter';
import { ErrorText, Field, Notice, submitted } from '../components/Form';
import { useBusy } from '../rooms/useBusy';
import { AuthLayout } from '../screens/AuthLayout';
import { say } from '../words';
import { t } from '../words/features/email';
import { emailApi, useEmailEnabled } from './emailApi';

export default function EmailPage({ page, code }: { page: string; code: string }): ReactNode {
  const enabled = useEmailEnabled();
  const { busy, error, run } = useBusy();
  const [done, setDone] = useState(false);
  if (page !== 'verify' && page !== 'unsubscribe' && page !== 'forgot') return <Redirect replace to="/" />;
  const unavailable = page === 'forgot' && enabled === false;
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    const account = submitted(event)('account');
    const request = page === 'forgot' ? emailApi().requestPasswordReset(account) : emailApi()[page](code);
    void run(() => request.then(() => setDone(true)), { not_found: t('link.invalid') });
  };
  return (
    <AuthLayout title={t(page)} text={unavailable ? say('reset.forgot') : t(`${page}.text`)}>
      {done && <Notice>{t(`${page}.done`)}</Notice>}
      {!done && !unavailable && (
        <form className="space-y-4" onSubmit={submit}>
          {page === 'forgot' && (
            <Field name="account" label={t('forgot.account')} dir="ltr" required autoFocus autoComplete="username" autoCapitalize="none" />
          )}
          <ErrorText>{error}</ErrorText>
          <button type="submit" className="btn btn-accent w-full" disabled={busy}>
            {t(page === 'forgot' ? 'sendLink' : page)}
          </button>
        </form>
      )}
      <Link href="/" replace className="btn btn-quiet w-full">
        {t('back')}
      </Link>
    </AuthLayout>
  );
}
