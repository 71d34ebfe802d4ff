// A room's documents, refetched when the list changes or the connection returns.

import { DocumentsApi, type DocumentList } from '@hubbub/sdk';
import { useApi } from '../model/api';
import { onSignal } from '../model/liveQuery';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';

const starting = new Map<string, Promise<DocumentList>>();

/** Timeline entries that appear or reload together share one request. */
function load(api: DocumentsApi, room: string): Promise<DocumentList> {
  const request = starting.get(room) ?? api.list(room);
  starting.set(room, request);
  queueMicrotask(() => starting.delete(room));
  return request;
}

export function useDocuments(room: string): Loaded<DocumentList> {
  const api = useApi(DocumentsApi);
  return useLive(room, () => load(api, room), { on: onSignal('documents', (signal) => signal.room === room) });
}
