// The text that stands for a message in quotes and lists. A forward without a comment has only a placeholder of its own.

import { FORWARD_TEXT, type ForwardedMessage, type RoomId } from '@hubbub/sdk';
import { say } from '../words';
import { useApp } from './state';
import { useEngine } from './use';
import { useLive } from './useLive';

/** Returns any other `text` unchanged. */
export function useForwardedText(room: RoomId, seq: number | undefined, text: string): string {
  const { client } = useEngine();
  // A request would tell the server something about an encrypted message's text.
  const isBare = useApp(({ rooms }) => text === FORWARD_TEXT && rooms[room]?.state.encrypted_since === undefined);
  const load = async (): Promise<ForwardedMessage> => (isBare ? client.auth.ask(`/v1/rooms/${room}/forwards/${seq}`) : { files: [] });
  const { data } = useLive(`${room}/${seq} ${isBare}`, load, { shows: ({ message }) => (message ? [message] : []) });
  const original = useApp(({ blocked }) => (data?.message && !blocked.has(data.message.user) ? data.message : undefined));
  if (!isBare) return text;
  return original ? say('forward.of', { text: original.text }) : say('forward.unknown');
}
