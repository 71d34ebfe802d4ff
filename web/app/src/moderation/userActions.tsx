// The moderation actions on a user that message menus and member lists share.

import type { Role, RoomState, UserId } from '@hubbub/sdk';
import { useIsOpen } from '../audience/useAccess';
import type { MenuItem } from '../components/Menu';
import { canManage, canRemove, withEffectiveRole } from '../model/permissions';
import { useApp } from '../model/state';
import type { RenderDialog } from '../room/extensions';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/moderation';
import { useSetBlocked } from './Blocked';
import { BlockDialog, BulkDeleteDialog, SanctionDialog, type Reach } from './dialogs';

/** `onDone` runs after an action that opens no dialog. */
export function useUserActions(
  state: RoomState,
  show: (render: RenderDialog) => void,
  onDone?: () => void,
): (user: UserId, role: Role) => MenuItem[] {
  const workspace = useApp((app) => app.rooms[state.settings.workspace ?? '']?.state);
  const admin = useApp((app) => app.people[app.me]?.admin === true);
  const blocked = useApp((app) => app.blocked);
  const setBlocked = useSetBlocked();
  const { room, kind } = state;
  const open = useIsOpen(room);
  const effective = withEffectiveRole(state, workspace);
  return (user, role) => {
    const reaches: Reach[] = [];
    if (workspace && canManage(workspace)) reaches.push({ level: 'workspace', scope: workspace.room });
    if (kind !== 'direct' && (kind !== 'group' || open) && canRemove(effective, role)) reaches.push({ level: kind, scope: room });
    if (admin) reaches.push({ level: 'server', scope: 'server' });
    const items: MenuItem[] = [
      blocked.has(user)
        ? { label: t('unblock'), icon: 'person', onSelect: () => void setBlocked(user, false).then(onDone, toastError) }
        : { label: t('block'), icon: 'close', onSelect: () => show((close) => <BlockDialog user={user} onClose={close} />) },
    ];
    if (reaches.length > 0)
      items.push({
        label: t('sanction'),
        icon: 'shield',
        onSelect: () => show((close) => <SanctionDialog user={user} reaches={reaches} onClose={close} />),
      });
    if (kind !== 'workspace' && canManage(effective) && !state.settings.archived)
      items.push({
        label: t('bulk'),
        icon: 'trash',
        onSelect: () => show((close) => <BulkDeleteDialog room={room} user={user} onClose={close} />),
      });
    return items;
  };
}
