// The side panel that lists a room's documents.

import { DocumentsApi } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { ErrorText } from '../components/Form';
import { Icon } from '../components/Icon';
import { List } from '../components/List';
import { useApi } from '../model/api';
import { briefOf } from '../model/times';
import { useEngine } from '../model/use';
import type { View } from '../room/useRoom';
import { useBusy } from '../rooms/useBusy';
import { t } from '../words/features/documents';
import { createDocument } from './createDocument';
import { useDocuments } from './useDocuments';

export default function DocumentsPanel({ view }: { view: View }): ReactNode {
  const { room, encrypted_since: encrypted } = view.room.state;
  const { client } = useEngine();
  const api = useApi(DocumentsApi);
  const list = useDocuments(room);
  const [, go] = useLocation();
  const { busy, error, run } = useBusy();
  const create = async (): Promise<void> => go(`/r/${room}/documents/${await createDocument(client, api, room)}`);
  return (
    <div className="space-y-2">
      {encrypted && <p className="p-2.5 text-sm text-ink-2">{t('encrypted')}</p>}
      {list.data?.can_edit && !encrypted && (
        <button type="button" className="btn btn-quiet w-full" disabled={busy} onClick={() => void run(create, { too_long: t('tooMany') })}>
          <Icon name="plus" size={18} />
          {t('new')}
        </button>
      )}
      <ErrorText>{error}</ErrorText>
      <List source={list} items={list.data?.documents ?? []} empty={t('empty')}>
        {({ id, title, updated_at }) => (
          <li key={id} className="p-1">
            <Link href={`/r/${room}/documents/${id}`} className="menu-item">
              <Icon name="document" size={18} />
              <bdi className="truncate font-medium">{title || t('untitled')}</bdi>
              <time className="ms-auto shrink-0 text-xs text-ink-2">{briefOf(updated_at)}</time>
            </Link>
          </li>
        )}
      </List>
    </div>
  );
}
