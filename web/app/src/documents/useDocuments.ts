// A room's documents, refetched when the list changes or the connection returns.

import { DocumentsApi, SYSTEM_USER, type DocumentList } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import { useApi } from '../model/api';
import { useEngine } from '../model/use';
import { useLoad, type Loaded } from '../model/useLoad';

export function useDocuments(room: string): Loaded<DocumentList> {
  const { client } = useEngine();
  const api = useApi(DocumentsApi);
  const list = useLoad(room, () => api.list(room));
  const reload = useEffectEvent(list.reload);
  useEffect(() => client.on('ready', () => reload()), [client]);
  useEffect(
    () =>
      client.on('said', (event) => {
        if ('signal' in event && event.signal.user === SYSTEM_USER && event.signal.kind === 'documents' && event.signal.room === room)
          reload();
      }),
    [client, room],
  );
  return list;
}
