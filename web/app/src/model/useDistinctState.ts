// State for effects and listeners that report the same value again and again.

import { useCallback, useRef, useState } from 'react';

/**
 * Like `useState`, but setting the current value schedules nothing. React's own setter often does, and React gives up
 * after 50 commits in a row that each leave an update pending, which steady traffic causes on a slow device.
 */
export function useDistinctState<Value>(initial: Value): [Value, (value: Value) => void] {
  const [value, setValue] = useState(initial);
  const last = useRef(initial);
  const set = useCallback((next: Value): void => {
    if (Object.is(next, last.current)) return;
    last.current = next;
    setValue(next);
  }, []);
  return [value, set];
}
