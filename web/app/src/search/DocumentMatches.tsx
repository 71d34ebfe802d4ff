// The documents that match a search.

import { DocumentsApi, type DocumentHit } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { Icon } from '../components/Icon';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { roomName } from '../model/names';
import type { Subject } from '../model/outdated';
import { useApp } from '../model/state';
import { briefOf } from '../model/times';
import { usePages } from '../model/usePages';
import { t } from '../words/features/documents';
import { ResultList } from './results';

export const roomsOf = (hits: DocumentHit[]): Subject[] => hits.map(({ document }) => ({ room: document.room }));

export function DocumentMatches({ query, revision }: { query: string; revision: number }): ReactNode {
  const api = useApi(DocumentsApi);
  const pages = usePages('', (cursor) => api.search(query, cursor), {
    version: revision,
    on: onSignal('documents'),
    shows: ({ hits }) => roomsOf(hits),
  });
  return (
    <ResultList pages={pages} items={pages.data?.flatMap((page) => page.hits) ?? []} empty={t('noResults')}>
      {(hit) => <DocumentResult key={hit.document.id} {...hit} />}
    </ResultList>
  );
}

export function DocumentResult({ document: { id, room, title, updated_at }, snippet }: DocumentHit): ReactNode {
  const where = useApp(({ rooms: { [room]: known }, people, members, me }) => known && roomName(known, people, members[room], me));
  return (
    <li className="result p-1">
      <Link href={`/r/${room}/documents/${id}`} className="block rounded-lg p-2 hover:bg-hover">
        <span className="flex items-center gap-2 text-xs text-ink-2">
          <Icon name="document" size={18} />
          <bdi className="truncate text-sm font-semibold text-ink">{title || t('untitled')}</bdi>
          <bdi className="truncate">{where}</bdi>
          <time className="ms-auto shrink-0">{briefOf(updated_at)}</time>
        </span>
        <span dir="auto" className="block wrap-anywhere">
          {snippet.map(({ text, highlight }, index) => (highlight ? <mark key={index}>{text}</mark> : text))}
        </span>
      </Link>
    </li>
  );
}
