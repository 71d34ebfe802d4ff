// Loads the keyword matches that the server has recorded, so that their rooms are marked as for a mention.

import type { ActivityItem, NotificationsApi, RoomId } from '@hubbub/sdk';
import type { Engine } from '../model/engine';
import { LiveQuery } from '../model/liveQuery';
import { INBOX_CHANGES } from './inbox';
import { currentPreferences, onKeywordsChange } from './preferences';

const ENTRIES_MAX = 50;

/** Returns a function that stops it. */
export function syncKeywordMatches(engine: Engine, api: NotificationsApi): () => void {
  const matches = new LiveQuery<ActivityItem[]>(engine.client, {
    // Opening Activity marks its entries as read, but a room keeps its mark until the room is read.
    load: async () => (currentPreferences()?.keywords.length ? (await api.activity({ kind: 'mention', limit: ENTRIES_MAX })).items : []),
    follows: () => INBOX_CHANGES,
    onResult: ({ data = [] }) => {
      const found = new Map<RoomId, number[]>();
      for (const { room, seq } of data) found.set(room, [...(found.get(room) ?? []), seq]);
      engine.setActivityMentions(found);
    },
  });
  matches.reload();
  const stop = onKeywordsChange(() => matches.reload());
  return () => {
    stop();
    matches.stop();
  };
}
