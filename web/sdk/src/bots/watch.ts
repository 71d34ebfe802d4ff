// Follows the messages that bots are streaming in one room.

import type { Client } from '../client';
import { LiveWatcher } from '../live-watcher';
import type { MessageStream, MessageStreams, RoomId } from '../types';

/** Reports the room's open streams with their text so far, until you call the result. A finished stream arrives as a message. */
export function watchStreams(client: Client, room: RoomId, onChange: (streams: MessageStream[]) => void): () => void {
  const watcher = new LiveWatcher<MessageStream>(client, room, {
    signal: 'stream',
    load: async () => (await client.auth.ask<MessageStreams>(`/v1/rooms/${room}/streams`)).streams,
    keeps: ({ outcome }) => !outcome,
    onChange: (streams) => onChange(streams.filter(({ outcome }) => !outcome)),
  });
  return () => watcher.close();
}
