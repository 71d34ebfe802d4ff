// Keeps preferences, the activity count, alerts and displayed notifications in step with the server.

import { SYSTEM_USER, type ActivityItem, type NotificationsApi } from '@hubbub/sdk';
import { coalesced } from '../model/coalesced';
import type { Engine } from '../model/engine';
import { LiveQuery } from '../model/liveQuery';
import { useUnreadActivity } from '../model/roomPreferences';
import { getApp, useApp } from '../model/state';
import { closeNotifications, deliveryMode, dropSubscription, refreshPush, usePush } from './browserPush';
import { Candidates } from './candidates';
import { forgetClaims } from './claim';
import { INBOX_CHANGES } from './inbox';
import { setPreferences, syncPreferences } from './preferences';

const COUNTED_MAX = 20;
/** The server stores a read marker a few seconds after it moves. */
const RECOUNT_AFTER_MS = [2_000, 7_000];

/** Returns a function that stops it. */
export function startSync(engine: Engine, api: NotificationsApi): () => void {
  const { client } = engine;
  const candidates = new Candidates(engine);
  const unread = new LiveQuery<ActivityItem[]>(client, {
    load: async () => (await api.activity({ unread: true, limit: COUNTED_MAX })).items,
    follows: () => INBOX_CHANGES,
    onResult: ({ data }) => {
      useUnreadActivity.setState({ count: data?.length ?? 0 });
      if (data) candidates.onInbox(data);
    },
  });
  const recount = (): void => {
    if (useUnreadActivity.getState().count > 0) unread.reloadSoon();
  };
  let timers: ReturnType<typeof setTimeout>[] = [];
  const loaders = new Map([
    ['notify.preferences', coalesced(() => syncPreferences(() => api.preferences()))],
    ['notify.subscriptions', coalesced(() => refreshPush(api))],
    ['threads', recount],
  ]);
  const loadAll = (): void => loaders.forEach((load) => load());
  if (getApp().greeted) {
    loadAll();
    unread.reload();
  }
  const stops = [
    () => unread.stop(),
    client.on('ready', () => candidates.onConnected()),
    client.on('ready', loadAll),
    client.rooms.on('live', (event) => candidates.onEvent(event)),
    client.on('said', (said) => {
      if ('signal' in said && said.signal.user === SYSTEM_USER) loaders.get(said.signal.kind)?.();
    }),
    useApp.subscribe(({ rooms }, before) => {
      if (rooms === before.rooms || Object.values(rooms).every(({ state }) => state.read_seq === before.rooms[state.room]?.state.read_seq))
        return;
      if (deliveryMode() !== 'none') void closeNotifications(({ room, seq }) => seq <= (rooms[room]?.state.read_seq ?? -1));
      for (const timer of timers) clearTimeout(timer);
      timers = RECOUNT_AFTER_MS.map((delay) => setTimeout(recount, delay));
    }),
  ];
  return () => {
    for (const stop of stops) stop();
    if (getApp().phase === 'out') forget();
  };
}

function forget(): void {
  setPreferences(undefined);
  useUnreadActivity.setState({ count: 0 });
  usePush.setState({ state: 'off', devices: 0 });
  void Promise.allSettled([dropSubscription(), forgetClaims(), closeNotifications(() => true)]);
}
