// The lists of followed threads and of saved messages.

import { ThreadsApi } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Badge } from '../components/List';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { threadKey } from '../model/threads';
import { briefOf } from '../model/times';
import { usePages } from '../model/usePages';
import { toastError } from '../rooms/useBusy';
import { MessageResult, ReplyLine, ResultList, ResultPage } from '../search/results';
import { countOf, say } from '../words';
import { t } from '../words/features/search';

function Remove({ label, onRemove }: { label: string; onRemove: () => Promise<void> }): ReactNode {
  return (
    <button type="button" className="icon-btn" aria-label={label} title={label} onClick={() => void onRemove().catch(toastError)}>
      <Icon name="close" size={18} />
    </button>
  );
}

export function FollowedPage(): ReactNode {
  const api = useApi(ThreadsApi);
  const pages = usePages('', (cursor) => api.followed({ cursor, latest: true }), {
    on: onSignal('threads'),
    shows: (page) => page.threads.flatMap(({ room, summary, latest = [] }) => [{ room, seq: summary.root }, ...latest]),
  });
  // The order can change between two pages.
  const threads = new Map(
    pages.data?.flatMap((page) => page.threads).map((thread) => [threadKey(thread.room, thread.summary.root), thread]),
  );
  return (
    <ResultPage title={say('shortcut.threads')}>
      <ResultList pages={pages} items={[...threads]} empty={t('noThreads')}>
        {([key, { room, message, summary, unread, latest = [] }]) => (
          <MessageResult
            key={key}
            href={`/r/${key}?thread=${summary.root}`}
            room={room}
            message={message}
            action={<Remove label={t('unfollow')} onRemove={() => api.follow(room, summary.root, false).then(pages.reload)} />}
            footer={
              <>
                {latest.map((reply) => (
                  <ReplyLine key={reply.seq} message={reply} />
                ))}
                <span className="mt-1 flex flex-wrap items-center gap-2 text-sm">
                  <b className="font-semibold text-accent-text">{t('replies', { count: summary.replies })}</b>
                  {summary.replies > 0 && <span className="text-xs text-ink-2">{briefOf(summary.last_at)}</span>}
                  {unread > 0 && <Badge warning>{say('shortcut.unread', { unread: countOf(unread, 99) })}</Badge>}
                </span>
              </>
            }
          />
        )}
      </ResultList>
    </ResultPage>
  );
}

export function SavedPage(): ReactNode {
  const api = useApi(ThreadsApi);
  const pages = usePages('', (cursor) => api.saved({ cursor }), { on: onSignal('saved'), shows: (page) => page.messages });
  return (
    <ResultPage title={say('shortcut.saved')}>
      <ResultList pages={pages} items={pages.data?.flatMap((page) => page.messages) ?? []} empty={t('noSaved')}>
        {(message) => (
          <MessageResult
            key={`${message.room}/${message.seq}`}
            href={`/r/${message.room}/${message.seq}`}
            room={message.room}
            message={message}
            action={<Remove label={t('unsave')} onRemove={() => api.save(message.room, message.seq, false).then(pages.reload)} />}
          />
        )}
      </ResultList>
    </ResultPage>
  );
}
