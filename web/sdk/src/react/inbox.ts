// The user's inbox as a hook.

import { useMemo, useSyncExternalStore } from 'react';
import type { InboxFilter } from '../inbox';
import { InboxList, type InboxActions, type InboxState } from './inbox-list';
import { storeOf, useClient } from './provider';
import { RoomStore } from './rooms';

/**
 * Returns the user's rooms by recent activity, with their last messages, participants, custom data, labels and unread counts.
 * A message updates its row. Unlisted rooms and changes of members, labels or hiding reload the affected pages, at most once a second.
 */
export function useInbox({ kind, workspace, archived, unread, labels, hidden, limit }: InboxFilter = {}): InboxState & InboxActions {
  const client = useClient();
  // It keeps the client's unread counts exact.
  storeOf(client, RoomStore);
  // A new array with the same labels must not restart the list.
  const joined = labels?.join(',');
  const list = useMemo(
    () => new InboxList(client, { kind, workspace, archived, unread, labels: joined?.split(','), hidden, limit }),
    [client, kind, workspace, archived, unread, joined, hidden, limit],
  );
  return useSyncExternalStore(list.subscribe, list.get, list.get);
}
