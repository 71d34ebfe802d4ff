// Shown over the list while the first unread message is out of sight.

import type { Room } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { timelineUnread } from '../model/threads';
import { useEngine } from '../model/use';
import { countOf, say } from '../words';

export function UnreadBar({ room, onJump }: { room: Room; onJump: () => void }): ReactNode {
  const { state, log } = room;
  const { client } = useEngine();
  return (
    <div className="absolute inset-x-2 top-2 z-10 mx-auto flex w-fit rounded-full border border-line bg-raised shadow-float">
      <button type="button" className="btn rounded-s-full px-3 hover:bg-hover" onClick={onJump}>
        <b data-unread-count className="rounded-full bg-loud px-1.5 text-xs leading-5 text-loud-ink tabular-nums">
          {countOf(timelineUnread(room), 999)}
        </b>
        {say('list.firstUnread')}
      </button>
      <button
        type="button"
        className="btn rounded-s-none rounded-e-full border-s border-line px-3.5 hover:bg-hover"
        onClick={() => client.read(state.room, Math.max(state.head, log.head), Math.max(state.ordinal, log.ordinal))}
      >
        <Icon name="checks" size={16} />
        <span className="max-sm:sr-only">{say('list.markRead')}</span>
      </button>
    </div>
  );
}
