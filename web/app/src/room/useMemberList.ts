// The members that a list shows: those of a small room by name, those of a large one page by page, or the matches of a search.

import type { MemberEntry, RoomState } from '@hubbub/sdk';
import { useEffect, useMemo, useState } from 'react';
import { SCATTERED } from '../model/compose';
import { listed } from '../model/members';
import { isLarge } from '../model/receipts';
import { queryKey, rankPerson, useDebounced } from '../model/search';
import { useApp, type State } from '../model/state';
import { useEngine } from '../model/use';
import { useLive } from '../model/useLive';
import type { Loaded } from '../model/useLoad';
import { useRoles } from '../model/useRoles';
import { spoken } from '../words';

export interface MemberSource extends Loaded<readonly MemberEntry[]> {
  /** Set while there are further pages. */
  more?: () => void;
}

/** Users who are online in `here` come first in a small room. */
export function useMemberList(state: RoomState, query: string, here: State['here']): MemberSource {
  const { members } = useEngine();
  const { room } = state;
  const known = useApp((app) => app.members[room]);
  const people = useApp((app) => app.people);
  const large = isLarge(state);
  const typed = query.trim();
  const settled = useDebounced(typed);
  const found = useLive(`${room} ${large && settled}`, async () => (large && settled ? members.search(room, settled) : []), {
    shows: (users) => users.map((user) => ({ room, user })),
  });
  // A reconnect replaces the known members with the first page, which may lack the matches.
  useRoles(room, found.data ?? []);
  const [pageError, setPageError] = useState<unknown>();
  const connected = useApp((app) => app.connection === 'open');
  const isMissing = known === undefined;
  useEffect(() => {
    if (isMissing && connected && !pageError) members.load(room).catch(setPageError);
  }, [members, room, isMissing, connected, pageError]);
  const data = useMemo(() => {
    if (!known || (large && !typed)) return known;
    if (large) return typed === settled ? found.data?.flatMap((id) => known.find(({ user }) => user === id) ?? []) : undefined;
    const key = queryKey(typed);
    const matching = known.filter(({ user }) => !key || (people[user] && rankPerson(key, people[user]) > SCATTERED));
    return listed(matching, here, people, new Intl.Collator(spoken().locale, { numeric: true }));
  }, [known, large, typed, settled, found.data, here, people]);
  if (large && typed) return { ...found, data };
  const more = members.hasMore(room) && !pageError ? () => void members.loadMore(room).catch(setPageError) : undefined;
  return { data, more, error: pageError, reload: () => setPageError(undefined) };
}
