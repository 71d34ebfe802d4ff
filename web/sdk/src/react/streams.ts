// The messages that bots are streaming in a room, as a hook.

import { useEffect, useState } from 'react';
import { watchStreams } from '../bots/watch';
import type { MessageStream, RoomId } from '../types';
import { isId } from './ids';
import { useClient } from './provider';
import { useShown } from './shown';

const NONE: readonly MessageStream[] = [];

/** Returns the room's open streams with their text so far. A finished one leaves the list and arrives in `useMessages`. */
export function useStreams(room: RoomId): readonly MessageStream[] {
  const client = useClient();
  const [streams, setStreams] = useState(NONE);
  useShown(room);
  useEffect(() => {
    if (!isId(room)) return undefined;
    const stop = watchStreams(client, room, (open) => setStreams(open.length > 0 ? open : NONE));
    return () => {
      stop();
      setStreams(NONE);
    };
  }, [client, room]);
  return streams[0]?.room === room ? streams : NONE;
}
