// Announces what the server allows from the open page, with a sound and, where Web Push is unavailable, a notification.

import { NotificationsApi, type Alert, type Client, type RequestAlert, type RoomId, type UserId } from '@hubbub/sdk';
import { getApp } from '../model/state';
import { threadKey } from '../model/threads';
import { activeViews } from './activeView';
import { deliveryMode, showLocally } from './browserPush';
import { claim } from './claim';
import { canPlay, isPlaying, isSoundOn, playMessageSound } from './sound';

/** `at` tells apart two messages with the same seq, before and after a restore. */
export interface Candidate {
  room: RoomId;
  seq: number;
  at: number;
}

/** Long enough for another node to take over a room. */
const RETRY_MS = 2_000;

export const viewOf = (room: RoomId, root: number | undefined): string => (root ? threadKey(room, root) : room);

async function ask(client: Client, room: RoomId, request: RequestAlert): Promise<Alert> {
  const api = new NotificationsApi(client.auth.ask);
  return api.alert(room, request).catch(async () => {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    return api.alert(room, request);
  });
}

export async function announce(client: Client, { room, seq, at }: Candidate, kind: 'message' | 'reminder' = 'message'): Promise<void> {
  const { me } = getApp();
  const mode = deliveryMode();
  // The server holds back a message's push while a page is in use, but not a reminder's.
  const views = kind === 'message' ? activeViews() : undefined;
  if (!views && mode === 'push') return;
  const sounds = isSoundOn() && canPlay();
  const notification = !views && mode === 'local';
  if (!(sounds || notification) || !(await claim(`${kind}/${room}/${seq}/${at}`)) || (!notification && isPlaying())) return;
  const { show, thread, title, body } = await ask(client, room, { kind, seq, notification });
  if (!show || getApp().me !== me || views?.includes(viewOf(room, thread))) return;
  if (sounds) playMessageSound();
  if (notification) await showLocally({ type: kind, room, seq, title, body, silent: sounds || !isSoundOn() });
}

/** Calls `ring` if the server allows it or cannot be asked. Returns a function that ends the sound and the notification. */
export function announceCall(client: Client, room: RoomId, caller: UserId, ring: () => (() => void) | undefined): () => void {
  const notification = !activeViews() && deliveryMode() === 'local';
  let isOver = false;
  let stopRinging: (() => void) | undefined;
  const start = ({ show, title }: Alert): void => {
    if (!show || isOver) return;
    stopRinging = ring();
    if (notification) void showLocally({ type: 'call', room, seq: 0, title });
  };
  new NotificationsApi(client.auth.ask)
    .alert(room, { kind: 'call', seq: 0, caller, notification })
    .then(start, () => start({ show: true }));
  return () => {
    isOver = true;
    stopRinging?.();
    if (notification) void showLocally({ type: 'call_handled', room, seq: 0 });
  };
}
