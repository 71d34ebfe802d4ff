// The links in a room's messages, newest first.

import { marksOf, SearchApi, type CurrentMessage, type RoomLog } from '@hubbub/sdk';
import type { Nodes } from 'mdast';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Pending } from '../components/List';
import { parse } from '@hubbub/sdk/markdown';
import { useApi } from '../model/api';
import { contentOf } from '../model/message';
import { timeOf } from '../model/rows';
import { useApp } from '../model/state';
import { usePages } from '../model/usePages';
import type { View } from '../room/useRoom';
import { IndexNotice } from '../search/IndexNotice';
import { say } from '../words';
import { t } from '../words/features/files';
import { Sender, ShowMessage } from './Gallery';
import { eventsAfter } from './shared';

type Written = Pick<CurrentMessage, 'seq' | 'user' | 'at' | 'text'>;
type SharedLink = Written & { url: URL };

function urlsOf(node: Nodes): string[] {
  if (node.type === 'link') return /^https?:/i.test(node.url) && URL.canParse(node.url) ? [new URL(node.url).href] : [];
  return node.type !== 'spoiler' && 'children' in node ? node.children.flatMap(urlsOf) : [];
}

/** `listed` is newest first. The log adds the messages that came since, and deletions. */
export function linksOf(log: RoomLog, listed: Written[]): SharedLink[] {
  const newer = eventsAfter(log, listed[0]?.seq).map((event) => ({
    ...event,
    at: timeOf(event),
    ...contentOf(event, marksOf(log, event.seq)),
  }));
  return [...newer, ...listed]
    .filter(({ seq, text }) => /https?:|www\./i.test(text) && !marksOf(log, seq).deleted)
    .flatMap((message) => [...new Set(urlsOf(parse(message.text, false)))].map((url) => ({ ...message, url: new URL(url) })));
}

export function LinkList({ links }: { links: SharedLink[] }): ReactNode {
  const blocked = useApp((state) => state.blocked);
  return (
    <ul>
      {links
        .filter(({ user }) => !blocked.has(user))
        .map(({ seq, user, at, url }) => (
          <li key={`${seq}/${url.href}`} className="file-card">
            <a className="file-link" href={url.href} title={url.href} target="_blank" rel="noopener noreferrer">
              <span className="file-icon">
                <Icon name="link" />
              </span>
              <span className="file-text">
                <bdi>{url.host + url.pathname.replace(/\/$/, '')}</bdi>
                <small>
                  <Sender user={user} at={at} />
                </small>
              </span>
            </a>
            <ShowMessage seq={seq} />
          </li>
        ))}
    </ul>
  );
}

export default function LinksPanel({ view }: { view: View }): ReactNode {
  const { state, log } = view.room;
  const api = useApi(SearchApi);
  const pages = usePages(state.room, (cursor) => api.search(`in:${state.room} has:link`, { type: 'messages', cursor }), {
    shows: (page) => page.messages.map(({ message }) => message),
  });
  const links = linksOf(
    log,
    (pages.data ?? []).flatMap((page) => page.messages.map(({ message }) => message)),
  );
  return (
    <div className="files-panel">
      <LinkList links={links} />
      {pages.data && !pages.error ? links.length === 0 && !pages.more && <p>{t('empty.links')}</p> : <Pending source={pages} />}
      {pages.data?.[0] && <IndexNotice state={pages.data[0]} onRefresh={pages.reload} />}
      {pages.more && (
        <button type="button" className="btn btn-quiet w-full" onClick={pages.more}>
          {say('form.showMore')}
        </button>
      )}
    </div>
  );
}
