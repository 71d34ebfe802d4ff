// The activity inbox. Opening the full list marks it as read.

import { NotificationsApi, type ActivityItem, type ActivityKind, type ActivityPage } from '@hubbub/sdk';
import { isPageSeen } from '@hubbub/sdk/browser';
import { useEffect, useRef, type ReactNode } from 'react';
import { Link } from 'wouter';
import { Avatar } from '../components/Avatar';
import { Badge } from '../components/List';
import { NeedsAttention, Reminders, Scheduled } from '../later/lists';
import { useAttentionCount } from '../later/store';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { expand, mayHaveShortcode, useShortcodes } from '../markdown/emoji';
import { useApi } from '../model/api';
import { filledPage } from '../model/filledPage';
import { roomLabel } from '../model/names';
import { useUnreadActivity } from '../model/roomPreferences';
import { useApp } from '../model/state';
import { briefOf } from '../model/times';
import { usePages } from '../model/usePages';
import { ResultList, ResultPage } from '../search/results';
import { say } from '../words';
import { t } from '../words/features/notify';
import { translateNodes } from '../words/translateNodes';
import { INBOX_CHANGES } from './inbox';
import { keywordIn } from './keywords';
import { useKeywords } from './preferences';

const KINDS = ['mention', 'reply', 'reaction'] as const;
const TABS = ['all', ...KINDS, 'reminders', 'scheduled'] as const;

export default function Activity({ page }: { page?: string }): ReactNode {
  const kind = KINDS.find((each) => each === page);
  const tab = TABS.find((each) => each === page) ?? 'all';
  const needsAttention = useAttentionCount() > 0 && tab === 'all';
  return (
    <ResultPage title={say('notify.activity')}>
      <nav aria-label={say('notify.activity')} className="grid grid-cols-3 gap-x-2 border-b border-line sm:flex sm:flex-wrap">
        {TABS.map((each) => (
          <Link key={each} href={`/activity/${each}`} className="tab" aria-current={each === tab ? 'page' : undefined}>
            {t(`activity.${each}`)}
          </Link>
        ))}
      </nav>
      {needsAttention && <NeedsAttention />}
      {tab === 'reminders' ? (
        <Reminders />
      ) : tab === 'scheduled' ? (
        <Scheduled />
      ) : (
        <Entries key={kind} kind={kind} hideIfEmpty={needsAttention} />
      )}
    </ResultPage>
  );
}

function Entries({ kind, hideIfEmpty }: { kind?: ActivityKind; hideIfEmpty: boolean }): ReactNode {
  const api = useApi(NotificationsApi);
  // Entries stay marked as new until the user leaves the page.
  const wereUnread = useRef(new Set<number>());
  const fetchPage = async (from?: string): Promise<ActivityPage> => {
    const { items, cursor } = await filledPage((after) => api.activity({ kind, cursor: after }), from);
    for (const { at, unread } of items) if (unread) wereUnread.current.add(at);
    const newest = !kind && !from && items.some(({ unread }) => unread) && items[0];
    if (newest && isPageSeen()) api.markActivityRead(newest.at).catch(() => undefined);
    return { cursor, items: items.map((item) => ({ ...item, unread: wereUnread.current.has(item.at) })) };
  };
  const pages = usePages('', fetchPage, { on: INBOX_CHANGES.on, shows: ({ items }) => INBOX_CHANGES.shows(items) });
  const { reload } = pages;
  useEffect(() => {
    const markRead = (): void => {
      if (useUnreadActivity.getState().count > 0) reload();
    };
    addEventListener('focus', markRead);
    return () => removeEventListener('focus', markRead);
  }, [reload]);
  const items = pages.data?.flatMap((page) => page.items);
  if (hideIfEmpty && items?.length === 0) return null;
  return (
    <ResultList pages={pages} items={items ?? []} empty={t('activity.empty')}>
      {(item) => <Entry key={`${item.room} ${item.seq} ${item.kind} ${item.actor} ${item.emoji}`} item={item} />}
    </ResultList>
  );
}

function Entry({ item }: { item: ActivityItem }): ReactNode {
  const name = <ProfileTrigger user={item.actor} nested />;
  const place = useApp((state) => state.rooms[item.room]?.state.kind !== 'direct' && roomLabel(state, item.room));
  const shortcodes = useShortcodes(mayHaveShortcode(item.preview));
  const keywords = useKeywords();
  // The server lists a keyword match as a mention.
  const keyword = item.kind === 'mention' && keywordIn(item.preview, keywords);
  const title = keyword
    ? translateNodes(t, 'entry.keyword', { name, keyword: <bdi>{keyword}</bdi> })
    : translateNodes(t, `entry.${item.kind}`, { name, emoji: item.emoji });
  return (
    <li className="p-1">
      <Link href={`/r/${item.room}/${item.seq}`} className="flex items-start gap-3 rounded-lg p-2 hover:bg-hover">
        <ProfileTrigger user={item.actor} picture nested>
          <Avatar id={item.actor} />
        </ProfileTrigger>
        <div className="min-w-0 flex-1">
          <div className="flex flex-wrap items-center gap-x-2 text-sm">
            <span className="font-semibold wrap-anywhere">{title}</span>
            <bdi className="truncate text-xs text-ink-2">{place}</bdi>
            {item.unread && <Badge warning>{t('entry.new')}</Badge>}
            <time className="ms-auto text-xs text-ink-2">{briefOf(item.at)}</time>
          </div>
          <p className="line-clamp-3 wrap-anywhere">
            <bdi>{expand(item.preview, shortcodes)}</bdi>
          </p>
        </div>
      </Link>
    </li>
  );
}
