// The text that stands for a message in quotes and lists. A forward without a comment has only a placeholder of its own.

import { FORWARD_TEXT, type ForwardedMessage, type RoomId } from '@hubbub/sdk';
import { say } from '../words';
import { useApp } from './state';
import { useEngine } from './use';
import { useLoad } from './useLoad';

/** Returns any other `text` unchanged. */
export function useForwardedText(room: RoomId, seq: number | undefined, text: string): string {
  const { client } = useEngine();
  // A request would tell the server something about an encrypted message's text.
  const isBare = useApp(({ rooms }) => text === FORWARD_TEXT && rooms[room]?.state.encrypted_since === undefined);
  const { data } = useLoad(`${room}/${seq} ${isBare}`, async () =>
    isBare ? client.auth.ask<ForwardedMessage>(`/v1/rooms/${room}/forwards/${seq}`) : undefined,
  );
  const original = useApp(({ blocked }) => (data?.message && !blocked.has(data.message.user) ? data.message : undefined));
  if (!isBare) return text;
  return original ? say('forward.of', { text: original.text }) : say('forward.unknown');
}
