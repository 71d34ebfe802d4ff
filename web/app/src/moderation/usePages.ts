// Loads a paginated list one page at a time.

import { useState } from 'react';
import { useLoad, type Loaded } from '../model/useLoad';
import { toastError } from '../rooms/useBusy';

/** `more` is set while further pages exist. A reload of `first` drops the later pages. */
export function usePages<Page extends { cursor?: string }>(
  key: string,
  load: (cursor?: string) => Promise<Page>,
): { first: Loaded<Page>; pages: Page[]; more?: () => void } {
  const first = useLoad(key, () => load());
  const [loaded, setLoaded] = useState<Page[]>([]);
  const pages = !first.data ? [] : loaded[0] === first.data ? loaded : [first.data];
  const cursor = pages.at(-1)?.cursor;
  return { first, pages, more: cursor ? () => void load(cursor).then((page) => setLoaded([...pages, page]), toastError) : undefined };
}
