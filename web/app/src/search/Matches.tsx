// The results of one search: users and rooms, then messages with their matches highlighted.

import {
  DocumentsApi,
  SearchApi,
  type ChannelPreview,
  type DocumentHit,
  type SearchHit,
  type SearchOptions,
  type SearchResults,
} from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { Avatar } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { Badge } from '../components/List';
import { expand, mayHaveShortcode, useShortcodes } from '../markdown/emoji';
import { usePlain } from '../markdown/usePlain';
import { useApi, useManagement } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { personName } from '../model/names';
import type { Subject } from '../model/outdated';
import { useApp } from '../model/state';
import { openDirectRoom } from '../model/direct';
import { useEngine } from '../model/use';
import { useLive } from '../model/useLive';
import { usePages } from '../model/usePages';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/search';
import { t as filterText } from '../words/features/search-filters';
import { DocumentResult, roomsOf } from './DocumentMatches';
import { excerpt } from './excerpt';
import { IndexNotice } from './IndexNotice';
import { MessageResult, ResultList } from './results';

/** Users, rooms and documents shown above messages. */
const PREVIEW_MAX = 3;

const subjectsIn = ({ messages, users, rooms }: SearchResults): Subject[] => [
  ...messages.map(({ message }) => message),
  ...users.map(({ id }) => ({ user: id })),
  ...rooms,
];

export function Matches({ query, options, revision }: { query: string; options: SearchOptions; revision: number }): ReactNode {
  const { type } = options;
  const api = useApi(SearchApi);
  const pages = usePages('', (cursor) => api.search(query, { ...options, cursor }), { version: revision, shows: subjectsIn });
  const preview = usePreviews();
  const documentsApi = useApi(DocumentsApi);
  const searchDocuments = async (): Promise<DocumentHit[]> => (type === 'all' ? (await documentsApi.search(query)).hits : []);
  const documents = useLive('', searchDocuments, { version: revision, on: onSignal('documents'), shows: roomsOf }).data ?? [];
  const first = pages.data?.[0];
  const hits = pages.data?.flatMap((page) => page.messages) ?? [];
  const hasNames = first !== undefined && first.users.length + first.rooms.length > 0;
  return (
    <>
      {first && type !== 'users' && type !== 'rooms' && <IndexNotice state={first} onRefresh={pages.reload} />}
      {hasNames && <Names results={first} limit={type === 'all' ? PREVIEW_MAX : undefined} />}
      {documents.length > 0 && (
        <ul className="divide-y divide-line rounded-xl border border-line bg-raised">
          {documents.slice(0, PREVIEW_MAX).map((hit) => (
            <DocumentResult key={hit.document.id} {...hit} />
          ))}
        </ul>
      )}
      {((!hasNames && documents.length === 0) || hits.length > 0 || pages.more) && (
        <ResultList pages={pages} items={hits} empty={t('noResults')}>
          {(hit) => <Hit key={`${hit.message.room}/${hit.message.seq}`} hit={hit} preview={preview} />}
        </ResultList>
      )}
    </>
  );
}

type Preview = (room: string) => Promise<ChannelPreview>;

/** Fetches each channel once for all its results. */
function usePreviews(): Preview {
  const api = useManagement();
  const [requests] = useState(() => new Map<string, Promise<ChannelPreview>>());
  return (room) => {
    const request = requests.get(room) ?? api.previewChannel(room);
    requests.set(room, request);
    return request;
  };
}

function Hit({ hit, preview }: { hit: SearchHit; preview: Preview }): ReactNode {
  const { room, seq } = hit.message;
  const isKnown = useApp((state) => room in state.rooms);
  const channel = useLive(String(isKnown), async () => (isKnown ? undefined : preview(room))).data;
  const isArchived = channel?.settings.archived === true;
  const place = channel && (
    <>
      <bdi className="truncate">#{channel.settings.name}</bdi>
      {!channel.joined && <Badge>{filterText(isArchived ? 'archived' : 'notJoined')}</Badge>}
    </>
  );
  // An archived channel cannot be joined, so its message can only be read here.
  const snippet = <Snippet {...hit} length={isArchived ? Infinity : undefined} />;
  return <MessageResult href={`/r/${room}/${seq}`} room={room} message={hit.message} place={place} snippet={snippet} />;
}

function Snippet({ message, snippet, length }: SearchHit & { length?: number }): ReactNode {
  const shortcodes = useShortcodes(mayHaveShortcode(message.text));
  const people = useApp((state) => state.people);
  const body = usePlain({ text: message.text, imported: false });
  const files = message.attachments?.map(({ name }) => name).filter((name) => !body.includes(name)) ?? [];
  const matches = snippet
    .filter(({ highlight }) => highlight)
    .map(({ text }) => expand(text, shortcodes).replace(/<@([^<>]+)>/g, (_, id: string) => `@${personName(people, id)}`));
  const marked = (parts: string[]): ReactNode => parts.map((text, index) => (index % 2 === 1 ? <mark key={index}>{text}</mark> : text));
  const matchingFiles = files.map((name) => excerpt(name, matches)).filter((parts) => parts.length > 1);
  return (
    <>
      {marked(excerpt(body, matches, length))}
      {matchingFiles.map((parts, index) => (
        <span key={index} className="flex items-center gap-1 text-sm text-ink-2">
          <Icon name="file" size={14} />
          <bdi>{marked(parts)}</bdi>
        </span>
      ))}
    </>
  );
}

function Names({ results: { users, rooms }, limit }: { results: SearchResults; limit: number | undefined }): ReactNode {
  const engine = useEngine();
  const [, go] = useLocation();
  const known = useApp((state) => state.rooms);
  useEffect(() => engine.people.want(users.map((user) => user.id)), [engine, users]);
  const openDirect = (user: string): void => void openDirectRoom(engine, user).then((room) => go(`/r/${room}`), toastError);
  return (
    <ul className="rounded-xl border border-line bg-raised p-1">
      {users.slice(0, limit).map((user) => (
        <li key={user.id}>
          <button type="button" className="menu-item" onClick={() => openDirect(user.id)}>
            <Avatar id={user.id} size={24} />
            <bdi className="truncate font-medium">{user.display || user.name}</bdi>
            <bdi className="truncate text-ink-2">@{user.name}</bdi>
          </button>
        </li>
      ))}
      {rooms.slice(0, limit).map(({ room, kind, settings }) => (
        <li key={room}>
          <Link href={`/r/${room}`} className="menu-item">
            <span className="flex w-6 shrink-0 justify-center">
              <Icon name={kind === 'group' ? 'people' : settings.public ? 'hash' : 'lock'} size={18} />
            </span>
            <bdi className="truncate font-medium">{settings.name}</bdi>
            <span className="flex-1 truncate text-ink-2">
              <bdi>{settings.topic}</bdi>
            </span>
            <bdi className="max-w-2/5 truncate text-xs text-ink-2">{known[settings.workspace ?? '']?.state.settings.name}</bdi>
          </Link>
        </li>
      ))}
    </ul>
  );
}
