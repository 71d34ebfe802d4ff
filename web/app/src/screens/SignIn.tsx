// Sign-in and sign-up. On a server without an administrator, sign-up is the first step of setup.

import { useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { Field, Notice } from '../components/Form';
import { publicApi } from '../model/publicApi';
import { markFirstRun } from '../model/firstRun';
import { getApp, useApp } from '../model/state';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { sayNodes } from '../words/nodes';
import { AuthForm, ModeSwitch, SignInMethods } from './AuthForm';
import { AuthLayout } from './AuthLayout';

const ADD_ADMIN_COMMAND = 'hubbub user add NAME --admin';

export function SignIn({ fragment }: { fragment: string }): ReactNode {
  const [path, go] = useLocation();
  const why = useApp((state) => state.why);
  const server = useLoad('server', () => publicApi().serverInfo()).data;
  const [wantsSignup, setWantsSignup] = useState<boolean | null>(null);
  const invite = new URLSearchParams(location.search).get('invite') ?? (path === '/signup' ? fragment : '');
  const firstRun = server?.setup_required === true && server.signup === 'open';
  const closed = server?.signup === 'closed' || server?.sso?.only === true;
  const signup = !closed && (wantsSignup ?? (firstRun || path === '/signup' || invite !== ''));
  const setup = firstRun && signup;
  const heading = setup
    ? { step: say('setup.step', { step: 1, steps: 2 }), title: say('setup.title'), text: say('setup.text') }
    : { title: say(signup ? 'sign.upTitle' : 'sign.inTitle'), text: say(signup ? 'sign.upText' : 'sign.inText') };
  return (
    <AuthLayout {...heading}>
      {why && <Notice>{say(`banner.${why}`)}</Notice>}
      {server?.setup_required && !firstRun && (
        <Notice>
          {sayNodes('setup.restricted', {
            command: (
              <code dir="ltr" className="block font-mono">
                {ADD_ADMIN_COMMAND}
              </code>
            ),
          })}
        </Notice>
      )}
      <SignInMethods sso={server?.sso}>
        <AuthForm
          key={String(signup)}
          signup={signup}
          onSignedIn={() => {
            if (setup) markFirstRun(getApp().me);
            if (setup || path === '/signup') go(setup ? '/setup' : '/', { replace: true });
          }}
        >
          {signup && (invite || server?.signup === 'invite') && (
            <Field
              key={invite}
              name="invite"
              label={say('sign.invitation')}
              dir="ltr"
              defaultValue={invite}
              autoComplete="off"
              autoCapitalize="none"
              spellCheck={false}
            />
          )}
        </AuthForm>
        {closed ? <p className="text-sm text-ink-2">{say('setup.closed')}</p> : <ModeSwitch signup={signup} onChange={setWantsSignup} />}
      </SignInMethods>
    </AuthLayout>
  );
}
