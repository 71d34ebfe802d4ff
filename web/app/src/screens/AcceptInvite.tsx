// The page behind a workspace invite link, for new, signed-out and signed-in users.

import { useState, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { ErrorText, Notice } from '../components/Form';
import { Pending } from '../components/List';
import { useManagement } from '../model/api';
import { publicApi } from '../model/publicApi';
import { useApp } from '../model/state';
import { useLoad } from '../model/useLoad';
import { selectWorkspace } from '../model/workspace';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t as invitesText } from '../words/features/invites';
import { codeOf } from '../words/errors';
import { AuthForm, ModeSwitch, SignInMethods } from './AuthForm';
import { AuthLayout } from './AuthLayout';

export default function AcceptInvite({ code }: { code: string }): ReactNode {
  const api = useManagement();
  const [, go] = useLocation();
  const signedIn = useApp((state) => state.phase === 'in');
  const username = useApp((state) => state.people[state.me]?.name);
  const preview = useLoad(code, () => publicApi().previewInvite(code));
  const server = useLoad('server', () => publicApi().serverInfo()).data;
  const [wantsSignup, setWantsSignup] = useState(true);
  const { busy, error, run } = useBusy();
  const causes: Record<string, string> = {
    not_found: invitesText('join.invalid'),
    bad_request: invitesText('join.invalid'),
    archived: say('join.archived'),
  };
  const accept = (): void =>
    void run(async () => {
      const { workspace, channels } = await api.acceptInvite(code);
      selectWorkspace(workspace);
      go(channels[0] ? `/r/${channels[0]}` : '/', { replace: true });
    }, causes);
  const leave = (
    <Link href="/" className="btn btn-quiet w-full">
      {say(signedIn ? 'header.back' : 'sign.in')}
    </Link>
  );

  const cause = causes[codeOf(preview.error)];
  if (cause)
    return (
      <AuthLayout title={invitesText('join.invalidTitle')} text={cause}>
        {leave}
      </AuthLayout>
    );
  if (!preview.data)
    return (
      <AuthLayout title={invitesText('invites.link')}>
        <Pending source={preview} />
      </AuthLayout>
    );

  const { workspace_name: name, inviter, role, allows_signup: allowsSignup } = preview.data;
  const signup = wantsSignup && allowsSignup;
  return (
    <AuthLayout title={say('browse.joinNamed', { name })} text={invitesText('join.text', { inviter, role: say(`role.${role}`) })}>
      {signedIn ? (
        <>
          {username && <Notice>{invitesText('join.signedIn', { name: `@${username}` })}</Notice>}
          <ErrorText>{error}</ErrorText>
          <button type="button" className="btn btn-accent w-full" disabled={busy} onClick={accept}>
            {invitesText('join.accept')}
          </button>
          {leave}
        </>
      ) : (
        <SignInMethods sso={server?.sso}>
          {!allowsSignup && <Notice>{invitesText('invites.existingOnly')}</Notice>}
          <AuthForm key={String(signup)} signup={signup} onSignedIn={accept}>
            <input type="hidden" name="invite" value={code} />
          </AuthForm>
          {allowsSignup && <ModeSwitch signup={signup} onChange={setWantsSignup} />}
        </SignInMethods>
      )}
    </AuthLayout>
  );
}
