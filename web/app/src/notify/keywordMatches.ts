// Loads the keyword matches that the server has recorded, so that their rooms are marked as for a mention.

import { watchSignal, type NotificationsApi, type RoomId } from '@hubbub/sdk';
import { coalesced } from '../model/coalesced';
import type { Engine } from '../model/engine';
import { getApp } from '../model/state';
import { currentPreferences, onKeywordsChange } from './preferences';

const ENTRIES_MAX = 50;

/** Returns a function that stops it. */
export function syncKeywordMatches(engine: Engine, api: NotificationsApi): () => void {
  const { client } = engine;
  const load = coalesced(async () => {
    const { me } = getApp();
    // Opening Activity marks its entries as read, but a room keeps its mark until the room is read.
    const page = currentPreferences()?.keywords.length ? await api.activity({ kind: 'mention', limit: ENTRIES_MAX }) : undefined;
    const found = new Map<RoomId, number[]>();
    for (const { room, seq } of page?.items ?? []) found.set(room, [...(found.get(room) ?? []), seq]);
    if (getApp().me === me) engine.setActivityMentions(found);
  });
  load();
  const stops = [
    onKeywordsChange(load),
    client.on('ready', load),
    watchSignal(client, 'notify.activity', load),
    client.rooms.on('live', ({ room, body }) => {
      const change = typeof body === 'string' ? undefined : 'edit' in body ? body.edit : 'delete' in body ? body.delete : undefined;
      if (change && engine.activityMentions.get(room)?.includes(change.target)) load();
    }),
  ];
  return () => stops.forEach((stop) => stop());
}
