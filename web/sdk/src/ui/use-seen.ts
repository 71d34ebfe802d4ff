// Whether the user can see the end of a list, as a hook.

import { useSyncExternalStore, type RefObject } from 'react';
import { isSeen, watchSeen } from '../browser/seen';

/** Returns whether the page has the focus, and the lower end of the element is on screen and not covered. Use it for `autoRead`. */
export function useSeen(list: RefObject<Element | null>): boolean {
  const check = (): boolean => isSeen(list.current);
  return useSyncExternalStore(watchSeen, check, () => false);
}
