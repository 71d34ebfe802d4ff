// The line below a message that opens its thread.

import { messageOf, type Event } from '@hubbub/sdk';
import { createContext, useContext, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { Badge } from '../components/List';
import { threadKey, useThreads } from '../model/threads';
import { briefOf } from '../model/times';
import { useActions } from '../room/actions';
import { countOf, say } from '../words';
import { t } from '../words/features/search';

/** The root of the thread panel that a row is drawn in. */
export const PanelRoot = createContext<number | null>(null);

export function ThreadLink({ event }: { event: Event }): ReactNode {
  const actions = useActions();
  const key = threadKey(event.room, event.seq);
  const summary = useThreads((state) => state.summaries[key]);
  const unread = useThreads((state) => state.unread[key]);
  const thread = messageOf(event)?.thread;
  const root = summary?.replies ? event.seq : thread?.root;
  if (root === useContext(PanelRoot) || root === undefined) {
    return thread?.broadcast && <p className="text-xs text-ink-3">{t('broadcasted')}</p>;
  }
  return (
    <button
      type="button"
      data-thread={root}
      className="my-0.5 flex min-h-8 flex-wrap items-center gap-x-2 rounded-lg pe-2 text-sm hover:bg-hover pointer-coarse:min-h-11"
      onClick={() => actions.openThread(root)}
    >
      {summary?.replies ? (
        <>
          <span className="flex gap-1">
            {summary.authors.map((user) => (
              <Avatar key={user} id={user} size={24} />
            ))}
          </span>
          <b className="font-semibold text-accent-text">{t('replies', { count: summary.replies })}</b>
          {unread ? (
            <Badge warning>{say('shortcut.unread', { unread: countOf(unread, 99) })}</Badge>
          ) : (
            <span className="text-xs text-ink-2">{briefOf(summary.last_at)}</span>
          )}
        </>
      ) : (
        <span className="font-medium text-accent-text">{t('viewThread')}</span>
      )}
    </button>
  );
}
