// The sign-in and sign-up form. Rules are shown up front, and each error beside its field.

import { LIMITS, type SingleSignOn } from '@hubbub/sdk';
import { useState, type FormEvent, type ReactNode } from 'react';
import { Link } from 'wouter';
import { ErrorText, Field, submitted } from '../components/Form';
import { checked, USERNAME_BYTES_MIN, type SignField } from '../model/signup';
import { useEngine } from '../model/use';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { say } from '../words';
import { codeOf, sentence } from '../words/errors';

const CodeField = lazy(() => import('../identity/CodeField'));
const RequiredTotp = lazy(() => import('../identity/RequiredTotp'));
const SsoButtons = lazy(() => import('../identity/SsoButtons'));

interface Failure {
  field: SignField | 'code' | null;
  text: string;
}

interface Props {
  signup: boolean;
  /** Shown when a sign-up is forbidden. By default, that it needs an invitation. */
  refusal?: string;
  onSignedIn?: () => void;
  /** Can add a field named `invite`, holding a code or a whole link. */
  children?: ReactNode;
}

export function AuthForm({ signup, refusal, onSignedIn, children }: Props): ReactNode {
  const engine = useEngine();
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<Failure | null>(null);
  const [needsCode, setNeedsCode] = useState(false);
  const [enrolling, setEnrolling] = useState<{ name: string; password: string } | null>(null);
  if (enrolling)
    return (
      <Boundary>
        <RequiredTotp {...enrolling} onSignedIn={onSignedIn} />
      </Boundary>
    );
  const submit = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    const form = event.currentTarget;
    const value = submitted(event);
    const fail = (found: Failure): void => {
      setFailure(found);
      setBusy(false);
      if (found.field) form.querySelector<HTMLInputElement>(`[name="${found.field}"]`)?.focus();
    };
    const [name, display, password] = [value('name').trim().replace(/^@/, ''), value('display').trim(), value('password')];
    const invalid = checked({ name, display, password }, signup);
    if (invalid) return fail(invalid);
    setBusy(true);
    setFailure(null);
    try {
      if (signup)
        await engine.signUp(
          name.toLowerCase(),
          display || name,
          password,
          value('invite')
            .replace(/^.*(#|\?invite=)/, '')
            .trim() || undefined,
        );
      else await engine.logIn(name.toLowerCase(), password, value('code'));
      onSignedIn?.();
    } catch (error) {
      if (codeOf(error) === 'totp_setup_required') return setEnrolling({ name: name.toLowerCase(), password });
      if (['totp_required', 'wrong_code'].includes(codeOf(error))) {
        setNeedsCode(true);
        return fail({ field: 'code', text: needsCode ? sentence(error) : '' });
      }
      fail({
        field: codeOf(error) === 'name_taken' ? 'name' : null,
        text: sentence(error, signup ? { forbidden: refusal ?? say('error.invitation') } : {}),
      });
    }
  };
  const field = (name: SignField | 'code'): { name: string; error?: string } => ({
    name,
    error: failure?.field === name ? failure.text : undefined,
  });
  return (
    <form noValidate className="space-y-4" onSubmit={(event) => void submit(event)}>
      <ErrorText>{!failure?.field && failure?.text}</ErrorText>
      {children}
      {signup && <Field {...field('display')} label={say('yourName')} hint={say('sign.displayHint')} autoComplete="name" />}
      <Field
        {...field('name')}
        label={say('sign.userName')}
        hint={signup ? say('sign.nameHint', { least: USERNAME_BYTES_MIN, most: LIMITS.USERNAME_BYTES_MAX }) : undefined}
        dir="ltr"
        autoComplete="username"
        autoCapitalize="none"
        autoCorrect="off"
        spellCheck={false}
      />
      <Field
        {...field('password')}
        label={say('sign.password')}
        hint={signup ? say('sign.passwordHint', { least: LIMITS.PASSWORD_BYTES_MIN }) : undefined}
        dir="ltr"
        type="password"
        autoComplete={signup ? 'new-password' : 'current-password'}
      />
      <Boundary>{needsCode && <CodeField {...field('code')} autoFocus />}</Boundary>
      <button type="submit" className="btn btn-accent w-full" disabled={busy}>
        {say(busy ? 'sign.busy' : signup ? 'sign.up' : 'sign.in')}
      </button>
      {!signup && (
        <Link href="/email/forgot" className="flex min-h-11 items-center justify-center text-sm text-accent-text hover:underline">
          {say('notify.forgot')}
        </Link>
      )}
    </form>
  );
}

export function ModeSwitch({ signup, onChange }: { signup: boolean; onChange: (signup: boolean) => void }): ReactNode {
  return (
    <p className="text-sm text-ink-2">
      {say(signup ? 'sign.haveAccount' : 'sign.isNew')}{' '}
      <button
        type="button"
        className="min-h-11 px-1 font-medium text-accent-text underline-offset-2 hover:underline"
        onClick={() => onChange(!signup)}
      >
        {say(signup ? 'sign.in' : 'sign.make')}
      </button>
    </p>
  );
}

/** Offers single sign-on, and the password form in `children` unless the server has disabled passwords. */
export function SignInMethods({ sso, claim, children }: { sso: SingleSignOn | undefined; claim?: string; children: ReactNode }): ReactNode {
  return (
    <>
      <Boundary>{sso && <SsoButtons first={sso} claim={claim} />}</Boundary>
      {sso && !sso.only && <hr className="border-line" />}
      {!sso?.only && children}
    </>
  );
}
