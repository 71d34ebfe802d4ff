// Sign-in and sign-up. A sign-up with the set-up link from the server's log is the first step of setup.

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
const SETUP_CODE_PREFIX = 'setup_';

export function SignIn({ fragment }: { fragment: string }): ReactNode {
  const [path, go] = useLocation();
  const why = useApp((state) => state.why);
  const server = useLoad('server', () => publicApi().serverInfo()).data;
  const [wantsSignup, setWantsSignup] = useState<boolean | null>(null);
  const code = new URLSearchParams(location.search).get('invite') ?? (path === '/signup' ? fragment : '');
  const isLinkUsed = code.startsWith(SETUP_CODE_PREFIX) && server?.setup_required === false;
  const invite = isLinkUsed ? '' : code;
  const hasSetupCode = invite.startsWith(SETUP_CODE_PREFIX);
  const needsSetup = server?.setup_required === true;
  // Where anyone can sign up, a visitor without the link is more likely a user than the operator.
  const firstRun = needsSetup && (hasSetupCode || (invite === '' && server.signup !== 'open'));
  const closed = !firstRun && (server?.signup === 'closed' || server?.sso?.only === true);
  const signup = !closed && (wantsSignup ?? (firstRun || (path === '/signup' && !isLinkUsed) || invite !== ''));
  const setup = firstRun && signup;
  const heading = setup
    ? { step: say('setup.step', { step: 1, steps: 2 }), title: say('setup.title'), text: say('setup.text') }
    : { title: say(signup ? 'sign.upTitle' : 'sign.inTitle'), text: say(signup ? 'sign.upText' : 'sign.inText') };
  return (
    <AuthLayout {...heading}>
      {why && <Notice>{say(`banner.${why}`)}</Notice>}
      {isLinkUsed && <Notice>{say('setup.done')}</Notice>}
      {needsSetup && !hasSetupCode && (
        <Notice>
          {sayNodes('setup.needed', {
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
          refusal={setup || hasSetupCode ? say('setup.invalidLink') : undefined}
          onSignedIn={() => {
            if (setup) markFirstRun(getApp().me);
            if (setup || path === '/signup') go(setup ? '/setup' : '/', { replace: true });
          }}
        >
          {signup && hasSetupCode && <input type="hidden" name="invite" value={invite} />}
          {signup && !hasSetupCode && (setup || invite || server?.signup === 'invite') && (
            <Field
              key={invite}
              name="invite"
              label={say(setup ? 'setup.link' : 'sign.invitation')}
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
