// Which dialog is open. Loaded when the first one opens.

import { WorkspaceInviteDialog } from '../invites/WorkspaceInviteDialog';
import type { SettingsTab } from '../settings/Settings';
import { AboutRoom } from './AboutRoom';
import { AddPeople } from './AddPeople';
import { Browse } from './Browse';
import { Devices } from './Devices';
import { Keys } from './Keys';
import { NewChannel, NewWorkspace } from './NewRoom';
import { NewMessage } from './NewMessage';

export type Open =
  | { what: 'people' } | { what: 'switch' } | { what: 'settings'; tab?: SettingsTab } | { what: 'devices' } | { what: 'keys' } | { what: 'workspace' }
  | { what: 'channel'; workspace: string } | { what: 'browse'; workspace: string } | { what: 'invite'; room: string } | { what: 'room'; room: string }
  | { what: 'inviteLink'; workspace: string } | { what: 'signOut' };

export default function Dialogs({ open, onOpen, onClose }: { open: Exclude<Open, { what: 'switch' | 'settings' | 'signOut' }>; onOpen: (open: Open | null) => void; onClose: () => void }) {
  switch (open.what) {
    case 'people': return <NewMessage onClose={onClose} />;
    case 'devices': return <Devices onClose={onClose} />;
    case 'keys': return <Keys onClose={onClose} />;
    case 'workspace': return <NewWorkspace onClose={onClose} />;
    case 'channel': return <NewChannel workspace={open.workspace} onClose={onClose} />;
    case 'browse': return <Browse workspace={open.workspace} onClose={onClose} onNew={() => onOpen({ what: 'channel', workspace: open.workspace })} />;
    case 'invite': return <AddPeople room={open.room} onClose={onClose} onInviteLink={(workspace) => onOpen({ what: 'inviteLink', workspace })} />;
    case 'inviteLink': return <WorkspaceInviteDialog workspace={open.workspace} onClose={onClose} />;
    case 'room': return <AboutRoom room={open.room} onClose={onClose} onInvite={() => onOpen({ what: 'invite', room: open.room })} />;
  }
}
