// Tells the server which room is on the screen. Typing, online and viewer counts arrive only for that room.

import type { Client, RoomId } from '@hubbub/sdk';
import { useEffect } from 'react';
import { setApp } from '../model/state';
import { useEngine } from '../model/use';

/** Shows `room` whenever the page is visible, until the returned function is called. */
export function showWhileVisible(client: Pick<Client, 'show'>, room: RoomId): () => void {
  const update = (): void => {
    const visible = document.visibilityState === 'visible';
    // The last count is stale, and the server sends the current one only if it is above 0.
    if (visible) setApp(({ online }) => ({ online: { ...online, [room]: 0 } }));
    client.show(visible ? [room] : []);
  };
  update();
  document.addEventListener('visibilitychange', update);
  return () => {
    document.removeEventListener('visibilitychange', update);
    client.show([]);
  };
}

export function useShown(room: RoomId): void {
  const { client } = useEngine();
  useEffect(() => showWhileVisible(client, room), [client, room]);
}
