// The sign-up policy, and invite links that create an account without joining a workspace.

import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { SecretLink } from '../components/SecretLink';
import { InviteForm } from '../invites/InviteForm';
import { InviteList } from '../invites/InviteList';
import { useManagement } from '../model/api';
import { useLive } from '../model/useLive';
import { EmailInvitation } from '../notify/EmailInvitation';
import { t as invitesText } from '../words/features/invites';
import { SignUpPolicy, useServerSettings } from './SignUpPolicy';

export function Invitations(): ReactNode {
  const api = useManagement();
  const settings = useServerSettings();
  const invites = useLive('invites', async () => (await api.accountInvites()).invites);
  const [creating, setCreating] = useState(false);
  return (
    <>
      <div className="rounded-xl border border-line bg-raised p-4">
        <SignUpPolicy settings={settings} />
      </div>
      <InviteList
        text={invitesText('invites.accountText')}
        invites={invites}
        onCreate={settings.data?.signup === 'closed' ? undefined : () => setCreating(true)}
        onRevoke={(id) => api.revokeAccountInvite(id)}
      />
      {creating && (
        <NewInvitation
          onClose={() => {
            setCreating(false);
            invites.reload();
          }}
        />
      )}
    </>
  );
}

function NewInvitation({ onClose }: { onClose: () => void }): ReactNode {
  const api = useManagement();
  const [code, setCode] = useState<string | null>(null);
  return (
    <Dialog title={invitesText('invites.new')} onClose={onClose}>
      {code ? (
        <SecretLink label={invitesText('invites.link')} path="/signup" code={code} />
      ) : (
        <InviteForm defaultUses={1} onCreate={async (limits) => setCode((await api.createAccountInvite(limits)).code)} />
      )}
      {code && <EmailInvitation code={code} />}
    </Dialog>
  );
}
