// Registers statuses, the mark on outsiders, and the offer to add mentioned users.

import type { UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { getApp, useApp } from '../model/state';
import type { Feature, SlotProps } from '../room/extensions';
import { optional } from '../shell/lazy';

const OutsiderBadge = optional(() => import('./OutsiderBadge'));
const StatusBadge = optional(() => import('./StatusBadge'));
const AddMentioned = optional(() => import('./AddMentioned'));

function Badges({ user, mayBeOutsider, compact }: { user: UserId; mayBeOutsider: boolean; compact?: boolean }): ReactNode {
  const status = useApp((state) => state.people[user]?.status_text);
  return (
    <>
      {mayBeOutsider && <OutsiderBadge user={user} />}
      {status && <StatusBadge text={status} compact={compact} />}
    </>
  );
}

function AfterMention({ view }: SlotProps['aboveComposer']): ReactNode {
  const { kind, head } = view.room.state;
  const [since] = useState(head);
  return kind === 'channel' && view.room.log.head > since && <AddMentioned view={view} since={since} />;
}

export const people: Feature = {
  slots: {
    roomBadge: ({ room }) => room.peer && <Badges user={room.peer} mayBeOutsider compact />,
    // A channel's members belong to its workspace, and a direct room has the mark in its header.
    authorBadge: ({ user, room }) => <Badges user={user} mayBeOutsider={getApp().rooms[room]?.state.kind === 'group'} />,
    aboveComposer: AfterMention,
  },
};
