// Creating a workspace invite link with a role and default channels.

import type { ChannelEntry, CreatedWorkspaceInvite, RoomId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { Notice, SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { Pending, SearchField } from '../components/List';
import { SecretLink } from '../components/SecretLink';
import { useManagement } from '../model/api';
import { visibleChannels } from '../model/channels';
import { canAddMembers, rolesBelow, type GrantableRole } from '../model/permissions';
import { searchKey } from '../model/fold';
import { queryKey } from '../model/search';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { EmailInvitation } from '../notify/EmailInvitation';
import { say } from '../words';
import { t as invitesText } from '../words/features/invites';
import { InviteForm } from './InviteForm';

const CHANNELS_MAX = 50;
const SHOWN_MAX = 30;

export function WorkspaceInviteDialog({ workspace, onClose }: { workspace: RoomId; onClose: () => void }): ReactNode {
  const { client } = useEngine();
  const api = useManagement();
  const state = useApp((app) => app.rooms[workspace]?.state);
  const channels = useLoad(workspace, async () => (await visibleChannels(client, workspace)).filter(isInvitable));
  const [role, setRole] = useState<GrantableRole>('member');
  const [picked, setPicked] = useState<RoomId[] | null>(null);
  const [created, setCreated] = useState<CreatedWorkspaceInvite | null>(null);
  if (!state) return null;
  const selected = picked ?? defaultChannels(channels.data ?? []);
  return (
    <Dialog
      title={invitesText('invites.to', { name: state.settings.name ?? '' })}
      hint={invitesText('invites.workspaceText')}
      onClose={onClose}
    >
      {created ? (
        <div className="space-y-3">
          <SecretLink label={invitesText('invites.link')} path="/join" code={created.code} />
          {!created.invite.allows_signup && <Notice>{invitesText('invites.existingOnly')}</Notice>}
          <EmailInvitation code={created.code} />
        </div>
      ) : (
        <InviteForm
          defaultUses={100}
          disabled={!channels.data}
          unfolded={Boolean(channels.error)}
          onCreate={async (limits) => setCreated(await api.createWorkspaceInvite(workspace, { ...limits, role, channels: selected }))}
        >
          <SelectField
            label={invitesText('invites.role')}
            hint={invitesText(`roleHint.${role}`)}
            value={role}
            onChange={(event) => setRole(event.target.value as GrantableRole)}
          >
            {rolesBelow(state.role).map((each) => (
              <option key={each} value={each}>
                {say(`role.${each}`).replace(/^./, (first) => first.toUpperCase())}
              </option>
            ))}
          </SelectField>
          {channels.data ? (
            <ChannelChoices channels={channels.data} selected={selected} onChange={setPicked} />
          ) : (
            <Pending source={channels} />
          )}
        </InviteForm>
      )}
    </Dialog>
  );
}

const isInvitable = ({ room, settings }: ChannelEntry): boolean =>
  !settings.archived && (settings.public === true || canAddMembers(getApp().rooms[room]?.state));

/** #general, or else the oldest public channel: room ids sort by creation time. */
function defaultChannels(channels: readonly ChannelEntry[]): RoomId[] {
  const open = channels.filter(({ settings }) => settings.public);
  const general = open.find(({ settings }) => settings.name === say('workspace.firstChannel'));
  return general
    ? [general.room]
    : open
        .map(({ room }) => room)
        .sort()
        .slice(0, 1);
}

function ChannelChoices({
  channels,
  selected,
  onChange,
}: {
  channels: readonly ChannelEntry[];
  selected: readonly RoomId[];
  onChange: (selected: RoomId[]) => void;
}): ReactNode {
  const [query, setQuery] = useState('');
  const key = queryKey(query);
  const matches = new Set(channels.filter(({ settings }) => searchKey(settings.name ?? '').includes(key)).slice(0, SHOWN_MAX));
  if (channels.length === 0) return null;
  return (
    <fieldset className="min-w-0 space-y-1.5">
      <legend className="text-sm font-medium">{invitesText('invites.channels')}</legend>
      {channels.length > SHOWN_MAX && <SearchField label={say('browse.find')} value={query} onChange={setQuery} />}
      <div className="grid max-h-36 grid-cols-2 overflow-y-auto rounded-lg border border-line p-1">
        {channels
          .filter((channel) => matches.has(channel) || selected.includes(channel.room))
          .map(({ room, settings }) => {
            const checked = selected.includes(room);
            return (
              <label key={room} title={settings.name} className="menu-item cursor-pointer gap-1.5">
                <input
                  type="checkbox"
                  className="size-4 shrink-0 accent-(--accent)"
                  checked={checked}
                  disabled={!checked && selected.length >= CHANNELS_MAX}
                  onChange={() => onChange(checked ? selected.filter((each) => each !== room) : [...selected, room])}
                />
                <Icon name={settings.public ? 'hash' : 'lock'} size={14} className="text-ink-3" />
                <span dir="auto" className="truncate">
                  {settings.name}
                </span>
              </label>
            );
          })}
      </div>
    </fieldset>
  );
}
