// Channels filtered by name or topic, each with a control supplied by the caller.

import type { ChannelEntry } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Badge, List, Row } from '../components/List';
import { searchKey } from '../model/fold';
import { queryKey } from '../model/search';
import type { Loaded } from '../model/useLoad';
import { say } from '../words';

export function ChannelList({
  channels,
  query,
  children,
}: {
  channels: Loaded<ChannelEntry[]>;
  query: string;
  children: (channel: ChannelEntry) => ReactNode;
}): ReactNode {
  const key = queryKey(query);
  const shown = (channels.data ?? []).filter(
    ({ settings }) => !key || searchKey(`${settings.name ?? ''} ${settings.topic ?? ''}`).includes(key),
  );
  return (
    <List source={channels} items={shown} empty={say(key ? 'browse.unmatched' : 'browse.none')}>
      {(channel) => {
        const { name = '', topic, archived, public: open } = channel.settings;
        const badges = (
          <>
            {!open && <Badge>{say('channel.private')}</Badge>}
            {archived && <Badge warning>{say('archive.badge')}</Badge>}
          </>
        );
        return (
          <Row
            key={channel.room}
            icon={<Icon name={open ? 'hash' : 'lock'} size={18} className="text-ink-3" />}
            title={name}
            badges={badges}
            detail={topic && <bdi>{topic}</bdi>}
          >
            {children(channel)}
          </Row>
        );
      }}
    </List>
  );
}
