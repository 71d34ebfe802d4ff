// Loads the members that unnamed groups are named after.

import { InboxApi, type RoomId, type RoomState } from '@hubbub/sdk';
import { useEffect } from 'react';
import type { Engine } from '../model/engine';
import { isUnnamedGroup } from '../model/names';
import { getApp, setApp, useApp, type State } from '../model/state';
import { useEngine } from '../model/use';

const PAGES_MAX = 5;
const LOOKUPS_MAX = 20;

const unnamedGroups = ({ rooms }: Pick<State, 'rooms'>): RoomState[] =>
  Object.values(rooms)
    .map(({ state }) => state)
    .filter(isUnnamedGroup);

async function load(engine: Engine, signal: AbortSignal): Promise<void> {
  const inbox = new InboxApi(engine.client.auth.ask);
  const missing = new Set<RoomId>(unnamedGroups(getApp()).map(({ room }) => room));
  let cursor: string | undefined;
  for (let pages = 0; pages < PAGES_MAX && missing.size > 0; pages++) {
    const page = await inbox.list({ kind: 'group', limit: 200, cursor });
    if (signal.aborted) return;
    const participants = { ...getApp().participants };
    for (const row of page.rooms) {
      if (!missing.delete(row.room)) continue;
      participants[row.room] = row.participants.filter(({ user }) => user !== getApp().me);
      engine.people.want(row.participants.map(({ user }) => user));
    }
    setApp({ participants });
    if (!page.cursor) break;
    cursor = page.cursor;
  }
  // A group that is new, or became active during paging, can be on no page.
  await Promise.all([...missing].slice(0, LOOKUPS_MAX).map((room) => engine.members.load(room)));
}

export function useParticipants(): void {
  const engine = useEngine();
  const online = useApp(({ greeted, connection }) => greeted && connection === 'open');
  const rooms = useApp((state) => state.rooms);
  const sizes = unnamedGroups({ rooms })
    .map(({ room, members }) => `${room}:${members}`)
    .join();
  useEffect(() => {
    const loading = new AbortController();
    // After a failure, a group gets its name when it is opened or at the next connection.
    if (online && sizes) load(engine, loading.signal).catch(() => undefined);
    return () => loading.abort();
  }, [engine, online, sizes]);
}
