// The user's inbox as a hook.

import { useMemo, useSyncExternalStore } from 'react';
import type { InboxFilter } from '../inbox';
import { InboxList, type InboxState } from './inbox-list';
import { storeOf, useClient } from './provider';
import { RoomStore } from './rooms';

/**
 * Returns the user's rooms by recent activity, with their last messages, participants, custom data and unread counts.
 * Events reload the first page, at most once a second.
 */
export function useInbox({ kind, workspace, archived, unread, limit }: InboxFilter = {}): InboxState {
  const client = useClient();
  // It keeps the client's unread counts exact.
  storeOf(client, RoomStore);
  const list = useMemo(
    () => new InboxList(client, { kind, workspace, archived, unread, limit }),
    [client, kind, workspace, archived, unread, limit],
  );
  return useSyncExternalStore(list.subscribe, list.get, list.get);
}
