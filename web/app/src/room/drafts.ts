// Connects composers and the room list to the SDK's drafts.

import { useCallback, useLayoutEffect, useRef, useSyncExternalStore } from 'react';
import { useEngine } from '../model/use';

/** Calls `show` with the draft, and whenever it is changed elsewhere. Returns the function that saves what the composer has. */
export function useDraft(key: string, show: (wire: string) => void): (wire: string) => void {
  const { drafts } = useEngine();
  const shown = useRef('');
  useLayoutEffect(() => {
    const update = (): void => show((shown.current = drafts.get(key)));
    const flush = (): void => drafts.flush(key);
    const stop = drafts.on('change', (changed) => changed === key && drafts.get(key) !== shown.current && update());
    update();
    addEventListener('pagehide', flush);
    return () => {
      stop();
      removeEventListener('pagehide', flush);
      flush();
    };
  }, [drafts, key, show]);
  return (wire) => drafts.set(key, (shown.current = wire));
}

export function useHasDraft(key: string): boolean {
  const { drafts } = useEngine();
  const subscribe = useCallback((notify: () => void) => drafts.on('change', (changed) => changed === key && notify()), [drafts, key]);
  return useSyncExternalStore(subscribe, () => drafts.get(key).trim() !== '');
}
