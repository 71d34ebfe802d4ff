// A workspace's active invite links.

import type { RoomState } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { InviteList } from '../invites/InviteList';
import { WorkspaceInviteDialog } from '../invites/WorkspaceInviteDialog';
import { useManagement } from '../model/api';
import { canAddMembers } from '../model/permissions';
import { useLive } from '../model/useLive';
import { t as invitesText } from '../words/features/invites';

export function Invitations({ workspace }: { workspace: RoomState }): ReactNode {
  const api = useManagement();
  const { room } = workspace;
  // Use counts change when someone joins.
  const invites = useLive(`${room}/${workspace.members}`, async () => (await api.workspaceInvites(room)).invites);
  const [creating, setCreating] = useState(false);
  return (
    <>
      <InviteList
        text={invitesText('invites.listText')}
        invites={invites}
        onCreate={canAddMembers(workspace) ? () => setCreating(true) : undefined}
        onRevoke={(id) => api.revokeWorkspaceInvite(room, id)}
      />
      {creating && (
        <WorkspaceInviteDialog
          workspace={room}
          onClose={() => {
            setCreating(false);
            invites.reload();
          }}
        />
      )}
    </>
  );
}
