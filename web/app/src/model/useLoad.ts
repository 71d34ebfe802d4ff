// Makes a screen's request once, and discards a response that arrives out of date. `useLive` keeps server data current.

import { useEffect, useEffectEvent, useState } from 'react';

export interface Loaded<T> {
  data?: T;
  error?: unknown;
  reload: () => void;
}

/** Calls `load` again whenever `key` changes. During a `reload`, the previous data stays visible. */
export function useLoad<T>(key: string, load: () => Promise<T>): Loaded<T> {
  const [result, setResult] = useState<{ key: string; data?: T; error?: unknown } | null>(null);
  const [attempt, setAttempt] = useState(0);
  const start = useEffectEvent(load);
  useEffect(() => {
    let current = true;
    start().then(
      (data) => {
        if (current) setResult({ key, data });
      },
      (error: unknown) => {
        if (current) setResult({ key, error });
      },
    );
    return () => {
      current = false;
    };
  }, [key, attempt]);
  return { ...(result?.key === key ? result : {}), reload: () => setAttempt((count) => count + 1) };
}

/** Follows the cursor of a paginated route to its end. */
export async function allPages<Page extends { cursor?: string }>(fetchPage: (cursor?: string) => Promise<Page>): Promise<Page[]> {
  const pages: Page[] = [];
  let cursor: string | undefined;
  do {
    const page = await fetchPage(cursor);
    pages.push(page);
    cursor = page.cursor;
  } while (cursor);
  return pages;
}
