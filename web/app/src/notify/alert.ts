// Announces a message from the open page, with a sound and, where Web Push is unavailable, a notification.

import { mentioned, messageOf, type CurrentMessage, type Event } from '@hubbub/sdk';
import { plain } from '@hubbub/sdk/markdown';
import { isEncrypted } from '../model/encryption';
import type { Engine } from '../model/engine';
import { personName } from '../model/names';
import { getApp } from '../model/state';
import { threadKey, threadOnlyRoot } from '../model/threads';
import { activeViews } from './activeView';
import { deliveryMode, showLocally } from './browserPush';
import { claim } from './claim';
import { currentPreferences } from './preferences';
import { isQuietTime } from './quietTime';
import { canPlay, isSoundOn, playMessageSound } from './sound';

const PREVIEW_CHARS = 300;

export async function announce(engine: Engine, event: Event): Promise<void> {
  const { me, here } = getApp();
  const { room, seq } = event;
  const [preferences, views, mode, root] = [currentPreferences(), activeViews(), deliveryMode(), threadOnlyRoot(event)];
  if (!preferences || isQuietTime(preferences) || here[me]?.status === 'busy') return;
  // The server pushes only while no page is in use.
  if (views ? views.includes(root ? threadKey(room, root) : room) : mode === 'push') return;
  const [sounds, shows] = [isSoundOn() && canPlay(), !views && mode === 'local'];
  if (!(sounds || shows) || !(await claim(`${room}/${seq}/${event.at}`))) return;
  if (sounds) playMessageSound();
  if (!shows) return;
  const preview = preferences.hide_previews ? {} : await previewOf(engine, event, messageOf(event)?.text ?? '');
  if (getApp().me === me) await showLocally({ room, seq, ...preview, silent: sounds || !isSoundOn() });
}

/** The server pushes a reminder even while a page is in use, so a page with Web Push stays silent. */
export async function announceReminder(engine: Engine, message: CurrentMessage, at: number): Promise<void> {
  const { me, here } = getApp();
  const { room, seq } = message;
  const [preferences, mode, sounds] = [currentPreferences(), deliveryMode(), isSoundOn() && canPlay()];
  if (!preferences || isQuietTime(preferences) || here[me]?.status === 'busy' || mode === 'push') return;
  if (!(sounds || mode === 'local') || !(await claim(`reminder/${room}/${seq}/${at}`))) return;
  if (sounds) playMessageSound();
  if (mode !== 'local') return;
  const preview = preferences.hide_previews ? {} : await previewOf(engine, message, message.text);
  if (getApp().me === me) await showLocally({ type: 'reminder', room, seq, ...preview, silent: sounds || !isSoundOn() });
}

/** Has the same form as the server's pushes. Encrypted text is never handed to the operating system. */
async function previewOf(engine: Engine, event: Pick<Event, 'room' | 'user'>, source: string): Promise<{ title: string; body?: string }> {
  const text = isEncrypted(event.room) ? '' : source;
  const unknown = [event.user, ...mentioned(text)].filter((user) => !getApp().people[user]);
  if (unknown.length > 0) engine.people.take(await engine.client.rest.profiles(unknown).catch(() => []));
  const nameOf = (user: string): string => personName(getApp().people, user);
  const state = engine.client.rooms.all.get(event.room)?.state;
  const place = state?.settings.name ? ` · ${state.kind === 'channel' ? '#' : ''}${state.settings.name}` : '';
  return { title: nameOf(event.user) + place, body: Array.from(plain(text, nameOf)).slice(0, PREVIEW_CHARS).join('') || undefined };
}
