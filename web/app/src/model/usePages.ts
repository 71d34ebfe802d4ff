// Loads a paginated list page by page, and keeps the loaded pages current.

import { useRef } from 'react';
import { useLive, type LiveOptions } from './useLive';
import type { Loaded } from './useLoad';

export interface Pages<Page> extends Loaded<Page[]> {
  /** Set while there are further pages. */
  more?: () => void;
}

/** Like `useLive`. `options.shows` gets one page. */
export function usePages<Page extends { cursor?: string }>(
  key: string,
  fetchPage: (cursor?: string) => Promise<Page>,
  { shows, ...options }: LiveOptions<Page> = {},
): Pages<Page> {
  const wanted = useRef({ key, count: 1 });
  const load = async (current: Page[] = []): Promise<Page[]> => {
    if (wanted.current.key !== key) wanted.current = { key, count: 1 };
    const pages = [...current];
    while (pages.length === 0 || (pages.length < wanted.current.count && pages.at(-1)?.cursor)) {
      pages.push(await fetchPage(pages.at(-1)?.cursor));
    }
    return pages;
  };
  const { data, error, reload, extend } = useLive(key, load, { ...options, shows: shows && ((pages) => pages.flatMap(shows)) });
  const more = (count: number): void => {
    if (wanted.current.count === count) return;
    wanted.current.count = count;
    extend();
  };
  return { data, error, reload, more: data?.at(-1)?.cursor && !error ? () => more(data.length + 1) : undefined };
}
