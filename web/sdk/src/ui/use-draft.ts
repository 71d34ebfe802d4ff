// The text of a composer, which outlives it.

import { useCallback, useContext, useEffect, useMemo, useSyncExternalStore } from 'react';
import { Drafts, editKey } from '../browser/drafts';
import { UserStorage } from '../browser/user-storage';
import { RoomContext } from './room';

/**
 * For a `Composer` part: the room's draft, or with `seq`, the edit of that message. `restore` puts text that could not be sent before
 * what has been typed since.
 */
export function useDraft(seq?: number): { text: string; setText: (text: string) => void; restore: (text: string) => void } {
  const view = useContext(RoomContext);
  const shared = view?.drafts;
  const drafts = useMemo(() => shared ?? new Drafts(new UserStorage()), [shared]);
  const base = view?.draftKey ?? '';
  const key = seq === undefined ? base : editKey(base, seq);
  const subscribe = useCallback((listener: () => void) => drafts.on('change', listener), [drafts]);
  const read = (): string => drafts.get(key);
  const text = useSyncExternalStore(subscribe, read, () => '');
  useEffect(() => () => drafts.flush(key), [drafts, key]);
  return { text, setText: (next) => drafts.set(key, next), restore: (unsent) => drafts.restore(key, unsent) };
}
