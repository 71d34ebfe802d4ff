// Every channel of a workspace, private ones included, for its owners and moderators to recover or delete.

import type { ChannelEntry, RoomId, RoomState } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { SearchField } from '../components/List';
import { RowMenu, type MenuItem } from '../components/Menu';
import { useManagement } from '../model/api';
import { withOwnChannels } from '../model/channels';
import { canCreateChannel } from '../model/permissions';
import { useApp } from '../model/state';
import { useLive } from '../model/useLive';
import { allPages } from '../model/useLoad';
import { ChannelList } from '../rooms/ChannelList';
import type { Open } from '../rooms/dialogs';
import { deleteConfirmation } from '../rooms/RoomSettings';
import { say } from '../words';
import { t } from '../words/features/room-settings';
import { t as deletionText } from '../words/features/deletion';

export function Channels({ workspace, onOpen }: { workspace: RoomState; onOpen: (open: Open) => void }): ReactNode {
  const api = useManagement();
  const [, go] = useLocation();
  const rooms = useApp((state) => state.rooms);
  const [query, setQuery] = useState('');
  const [deleted, setDeleted] = useState<RoomId[]>([]);
  const [dialog, confirm] = useConfirm();
  const id = workspace.room;
  const channels = useLive(id, async () =>
    withOwnChannels(
      id,
      (await allPages((cursor) => api.allChannels(id, cursor))).flatMap((page) => page.channels),
    ),
  );
  const actionsFor = ({ room, settings }: ChannelEntry): (MenuItem | false)[] => {
    const name = `#${settings.name ?? ''}`;
    const role = rooms[room]?.state.role;
    const open = (): void => go(`/r/${room}`);
    const recover = (): void =>
      confirm({
        title: t('recover.title', { name }),
        text: t('recover.text'),
        action: t('recover.action'),
        onConfirm: () => api.recoverChannel(room).then(open),
      });
    const remove = (): void =>
      confirm(deleteConfirmation('channel', name, () => api.deleteRoom(room).then(() => setDeleted((before) => [...before, room]))));
    return [
      (role !== undefined || settings.public === true) && { label: say('browse.open'), icon: 'chat', onSelect: open },
      role !== 'owner' && { label: t('recover.action'), icon: 'shield', onSelect: recover },
      { label: deletionText('channel'), icon: 'trash', danger: true, onSelect: remove },
    ];
  };
  return (
    <>
      <div className="flex flex-wrap gap-2">
        <SearchField label={say('browse.find')} value={query} onChange={setQuery} />
        {canCreateChannel(workspace) && (
          <button type="button" className="btn btn-accent" onClick={() => onOpen({ what: 'channel', workspace: id })}>
            <Icon name="plus" size={18} />
            {say('channel.new')}
          </button>
        )}
      </div>
      <ChannelList channels={{ ...channels, data: channels.data?.filter(({ room }) => !deleted.includes(room)) }} query={query}>
        {(channel) => <RowMenu name={channel.settings.name ?? ''} items={actionsFor(channel)} />}
      </ChannelList>
      {dialog}
    </>
  );
}
