// What member lists show about a member, and the actions that the user's role allows on them.

import type { MemberEntry, RoomState, UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { useConfirm } from '../components/Confirm';
import type { MenuItem } from '../components/Menu';
import { useManagement } from '../model/api';
import { openDirectRoom } from '../model/direct';
import { useMay } from '../model/moderation';
import { assignableRoles, canRemove, canTransfer, withEffectiveRole } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine, useFreshProfile } from '../model/use';
import { useUserActions } from '../moderation/userActions';
import { say } from '../words';
import { t } from '../words/features/room-settings';
import { toastError } from './useBusy';

export function ProfileLine({ user }: { user: UserId }): ReactNode {
  const profile = useFreshProfile(user);
  return (
    profile && (
      <>
        <bdi>@{profile.name}</bdi>
        {profile.disabled && ` · ${say('profile.disabled')}`}
        {profile.status_text && !profile.disabled && (
          <>
            {' '}
            · <bdi>{profile.status_text}</bdi>
          </>
        )}
      </>
    )
  );
}

export function useMemberActions(
  state: RoomState,
): [dialog: ReactNode, actionsFor: (member: MemberEntry, name: string) => (MenuItem | false)[]] {
  const engine = useEngine();
  const { client } = engine;
  const api = useManagement();
  const [, go] = useLocation();
  const me = useApp((app) => app.me);
  const [dialog, confirm] = useConfirm();
  const { room, kind } = state;
  const workspace = useApp((app) => app.rooms[state.settings.workspace ?? '']?.state);
  const may = useMay(room);
  const effective = withEffectiveRole(state, workspace);
  const [moderating, setModerating] = useState<ReactNode>(null);
  const moderationFor = useUserActions(state, (render) => setModerating(render(() => setModerating(null))));
  const canHandOver = canTransfer(state) && canTransfer(effective) && may('change_roles');
  const actionsFor = ({ user, role }: MemberEntry, name: string): (MenuItem | false)[] => {
    if (user === me || kind === 'direct') return [];
    const transfer = (): void =>
      confirm({
        title: t('transfer.title', { name }),
        text: t('transfer.text'),
        action: t('transfer.action'),
        danger: true,
        onConfirm: () => api.transferOwnership(room, user),
      });
    const remove = (): void =>
      confirm({
        title: t('remove.title', { name }),
        text: t(kind === 'workspace' ? 'remove.workspaceText' : state.settings.public ? 'remove.publicText' : 'remove.privateText'),
        action: t(`remove.${kind}`),
        danger: true,
        onConfirm: () => client.now(room, { kick: { user } }),
      });
    return [
      {
        label: say('member.write'),
        icon: 'chat',
        onSelect: () => void openDirectRoom(engine, user).then((direct) => go(`/r/${direct}`), toastError),
      },
      ...(may('change_roles') ? assignableRoles(effective, role) : []).map((to): MenuItem => ({
        label: t(`assign.${to}`),
        icon: to === 'moderator' ? 'shield' : 'person',
        onSelect: () => void client.now(room, { role: { user, role: to } }).catch(toastError),
      })),
      canHandOver && { label: t('transfer.action'), icon: 'transfer', onSelect: transfer },
      ...moderationFor(user, role),
      may('remove_members') && canRemove(effective, role) && { label: t(`remove.${kind}`), icon: 'out', danger: true, onSelect: remove },
    ];
  };
  return [dialog ?? moderating, actionsFor];
}
