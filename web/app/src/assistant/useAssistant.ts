// Loads a room's assistant settings and keeps them current.

import { AssistantApi, watchSignal, type AssistantInfo, type RoomAssistant, type RoomId } from '@hubbub/sdk';
import { useEffect, useEffectEvent, useState } from 'react';
import { useApi } from '../model/api';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';

export type Settings = RoomAssistant & Pick<AssistantInfo, 'model'>;

const RETRY_MS = 5_000;

/** If the server had an assistant last time, a room's settings are requested without waiting for that answer. */
let wasAvailable = false;

/** Null until loaded, and on a server without an assistant. The last settings stay while the client is offline. */
export function useAssistant(room: RoomId): [settings: Settings | null, reload: () => void] {
  const { client } = useEngine();
  const api = useApi(AssistantApi);
  const online = useApp((state) => state.greeted && state.connection === 'open');
  const role = useApp((state) => state.rooms[room]?.state.role);
  const encryptedSince = useApp((state) => state.rooms[room]?.state.encrypted_since);
  const [loaded, setLoaded] = useState<{ room: RoomId; settings: Settings | null } | null>(null);
  const [revision, setRevision] = useState(0);
  const reload = (): void => setRevision((count) => count + 1);
  const onOutdated = useEffectEvent(reload);

  useEffect(() => {
    let current = true;
    const load = async (): Promise<void> => {
      const early = wasAvailable ? api.settings(room).catch(() => null) : null;
      const { available, model } = await api.info();
      wasAvailable = available;
      const settings = available ? { ...((await early) ?? (await api.settings(room))), model } : null;
      if (current) setLoaded({ room, settings });
    };
    if (online) load().catch(() => setTimeout(() => current && onOutdated(), RETRY_MS));
    return (): void => void (current = false);
  }, [api, room, online, role, encryptedSince, revision]);
  useEffect(() => watchSignal(client, 'assistant.settings', (signal) => signal.room === room && onOutdated()), [client, room]);
  return [loaded?.room === room ? loaded.settings : null, reload];
}
