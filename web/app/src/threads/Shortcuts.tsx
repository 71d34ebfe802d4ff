// The sidebar's links to search, followed threads and saved messages. It also keeps the threads' unread counts current.

import { ThreadsApi } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { Icon, type IconName } from '../components/Icon';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { useApp } from '../model/state';
import { threadKey, useThreads } from '../model/threads';
import { useLive } from '../model/useLive';
import { ActivityLink } from '../notify/ActivityLink';
import { countOf, say } from '../words';

const BADGE_MAX = 99;

export function Shortcuts(): ReactNode {
  const [location, go] = useLocation();
  const unread = useUnreadThreads();
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (!(event.ctrlKey || event.metaKey) || !event.shiftKey || event.code !== 'KeyF') return;
      event.preventDefault();
      go('/search');
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [go]);
  const link = (name: 'search' | 'threads' | 'saved', icon: IconName, count: number): ReactNode => {
    const here = location === `/${name}`;
    return (
      <Link
        href={`/${name}`}
        aria-current={here ? 'page' : undefined}
        className={`shortcut text-xs font-medium ${here ? 'bg-accent-soft text-accent-text' : 'text-ink-2 hover:bg-hover'}`}
      >
        <Icon name={icon} size={18} />
        {say(`shortcut.${name}`)}
        {count > 0 && (
          <b
            title={say('shortcut.unread', { unread: count })}
            className="min-w-5 rounded-full bg-loud px-1.5 text-center leading-5 font-semibold text-loud-ink tabular-nums"
          >
            {countOf(count, BADGE_MAX)}
          </b>
        )}
      </Link>
    );
  };
  return (
    <>
      {link('search', 'search', 0)}
      <ActivityLink />
      {link('threads', 'chat', unread)}
      {link('saved', 'bookmark', 0)}
    </>
  );
}

function useUnreadThreads(): number {
  const api = useApi(ThreadsApi);
  const { data } = useLive('', () => api.followed({ unread: true, limit: BADGE_MAX + 1 }), { on: onSignal('threads') });
  useEffect(() => {
    const counts = data?.threads.map((thread): [string, number] => [threadKey(thread.room, thread.summary.root), thread.unread]);
    if (counts) useThreads.setState({ unread: Object.fromEntries(counts) });
  }, [data]);
  useEffect(() => () => useThreads.setState({ summaries: {}, unread: {}, receipts: {} }), []);
  const unread = useThreads((state) => state.unread);
  return useApp(({ rooms }) => Object.keys(unread).filter((key) => rooms[key.split('/')[0]!]).length);
}
