// Loads a room's folder and keeps it current.

import { FolderApi, watchSignal, type FileVersion, type RoomId } from '@hubbub/sdk';
import { useEffect, useEffectEvent, useMemo } from 'react';
import { useEngine } from '../../model/use';
import { useLoad, type Loaded } from '../../model/useLoad';

/** A sync sends a signal for each file. */
const BATCH_MS = 1000;
/** Attachments and erasures change the folder without a signal, and signals can be lost. */
const POLL_MS = 5000;

export function useFolder(room: RoomId): { api: FolderApi; listing: Loaded<FileVersion[]> } {
  const { client } = useEngine();
  const api = useMemo(() => new FolderApi(client.auth, room), [client, room]);
  const loaded = useLoad(room, async () => ({ status: await api.status().catch(() => null), files: await api.list() }));
  const refresh = useEffectEvent(async () => {
    const status = await api.status().catch(() => null);
    if (status && status.revision !== loaded.data?.status?.revision) loaded.reload();
  });
  const hasStatus = Boolean(loaded.data?.status);
  useEffect(() => {
    let batch: ReturnType<typeof setTimeout> | undefined;
    const poll = hasStatus ? setInterval(() => void refresh(), POLL_MS) : undefined;
    const unsubscribe = watchSignal(client, 'folder', (signal) => {
      if (signal.room !== room) return;
      batch ??= setTimeout(() => {
        batch = undefined;
        void refresh();
      }, BATCH_MS);
    });
    return () => {
      unsubscribe();
      clearInterval(poll);
      clearTimeout(batch);
    };
  }, [client, room, hasStatus]);
  return { api, listing: { ...loaded, data: loaded.data?.files } };
}
