// A read-only preview of a role: what it can do and which channels it finds, by the rules that show and hide the real controls.

import type { Role, RoomState } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { useManagement } from '../model/api';
import { withOwnChannels } from '../model/channels';
import { canAddMembers, canBrowse, canCreateChannel, canDelete, canManage, withEffectiveRole } from '../model/permissions';
import { useLive } from '../model/useLive';
import { allPages } from '../model/useLoad';
import { ChannelList } from '../rooms/ChannelList';
import { say } from '../words';
import { t } from '../words/features/roles';

const ROLES = ['guest', 'member', 'moderator', 'owner'] as const satisfies readonly Role[];

function abilities(workspace: RoomState): [label: string, allowed: boolean][] {
  const channel = withEffectiveRole({ ...workspace, kind: 'channel', role: 'member', settings: { public: true } }, workspace);
  return [
    [t('browse'), canBrowse(workspace)],
    [t('create'), canCreateChannel(workspace)],
    [t('add'), canAddMembers(channel)],
    [t('invite'), canAddMembers(workspace)],
    [t('manageChannels'), canManage(channel)],
    [t('moderate'), canManage(workspace)],
    [t('delete'), canDelete(workspace, undefined)],
  ];
}

export function ViewAs({ workspace }: { workspace: RoomState }): ReactNode {
  const api = useManagement();
  const [role, setRole] = useState<Role>('member');
  const id = workspace.room;
  const channels = useLive(id, async () =>
    withOwnChannels(
      id,
      (await allPages((cursor) => api.allChannels(id, cursor))).flatMap((page) => page.channels),
    ),
  );
  const seen = { ...workspace, role };
  const listed = channels.data?.filter(({ settings }) => settings.public || canManage(seen));
  return (
    <>
      <SelectField
        label={t('viewAs')}
        className="field mt-1 capitalize"
        hint={t('hint')}
        value={role}
        onChange={(event) => setRole(ROLES[event.target.selectedIndex] ?? role)}
      >
        {ROLES.map((each) => (
          <option key={each} value={each}>
            {say(`role.${each}`)}
          </option>
        ))}
      </SelectField>
      <ul className="divide-y divide-line rounded-xl border border-line bg-raised text-sm">
        {abilities(seen).map(([label, allowed]) => (
          <li key={label} className={`flex items-center gap-3 px-3 py-2.5 ${allowed ? '' : 'text-ink-3'}`}>
            <span role="img" aria-label={t(allowed ? 'allowed' : 'denied')} className={allowed ? 'text-accent-text' : ''}>
              <Icon name={allowed ? 'check' : 'close'} size={18} />
            </span>
            {label}
          </li>
        ))}
      </ul>
      <h3 className="font-semibold">{t('channels')}</h3>
      {canBrowse(seen) ? (
        <ChannelList channels={{ ...channels, data: listed }} query="">
          {() => null}
        </ChannelList>
      ) : (
        <p className="text-sm text-ink-2">{t('onlyAdded')}</p>
      )}
    </>
  );
}
