// Registers the thread panel, reply counts and saved messages.

import { messageOf } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { threadKey, useThreads } from '../model/threads';
import type { Feature, SlotProps } from '../room/extensions';
import { NewReplies, ReplyMenuItem, RoomThreads, SaveMenuItem, ThreadLink } from './lazy';

function Footer({ event, deleted }: SlotProps['messageFooter']): ReactNode {
  const hasReplies = useThreads((state) => threadKey(event.room, event.seq) in state.summaries);
  return (hasReplies || (!deleted && messageOf(event)?.thread)) && <ThreadLink event={event} />;
}

function AboveComposer({ view }: SlotProps['aboveComposer']): ReactNode {
  const { room, kind } = view.room.state;
  const hasUnread = useThreads(({ unread }) => kind === 'direct' && Object.keys(unread).some((key) => key.startsWith(`${room}/`)));
  return hasUnread && <NewReplies room={room} />;
}

export const threads: Feature = {
  slots: {
    aboveComposer: AboveComposer,
    besideRoom: RoomThreads,
    messageFooter: Footer,
    'menu.respond': ReplyMenuItem,
    'menu.organise': SaveMenuItem,
  },
  markAllRead: async (client) => (await import('./parts')).markThreadsRead(client),
};
