// A room's documents, refetched when the list changes or the connection returns.

import { DocumentsApi, watchSignal, type DocumentList } from '@hubbub/sdk';
import { useEffect, useEffectEvent } from 'react';
import { useApi } from '../model/api';
import { useEngine } from '../model/use';
import { useLoad, type Loaded } from '../model/useLoad';

const starting = new Map<string, Promise<DocumentList>>();

/** Timeline entries that appear or reload together share one request. */
function load(api: DocumentsApi, room: string): Promise<DocumentList> {
  const request = starting.get(room) ?? api.list(room);
  starting.set(room, request);
  queueMicrotask(() => starting.delete(room));
  return request;
}

export function useDocuments(room: string): Loaded<DocumentList> {
  const { client } = useEngine();
  const api = useApi(DocumentsApi);
  const list = useLoad(room, () => load(api, room));
  const reload = useEffectEvent(list.reload);
  useEffect(() => client.on('ready', () => reload()), [client]);
  useEffect(() => watchSignal(client, 'documents', (signal) => signal.room === room && reload()), [client, room]);
  return list;
}
