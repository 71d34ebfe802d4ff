// Loads a paginated list page by page.

import { useEffect, useEffectEvent, useState } from 'react';
import type { Loaded } from './useLoad';

export interface Pages<Page> extends Loaded<Page[]> {
  /** Set while there are further pages. */
  more?: () => void;
}

interface Result<Page> {
  version: string;
  data?: Page[];
  error?: unknown;
}

/** A new `revision` fetches the loaded pages again while they stay visible. For another list, remount the component. */
export function usePages<Page extends { cursor?: string }>(revision: number, fetchPage: (cursor?: string) => Promise<Page>): Pages<Page> {
  const [wanted, setWanted] = useState(1);
  const [attempt, setAttempt] = useState(0);
  const [result, setResult] = useState<Result<Page>>({ version: '' });
  const load = useEffectEvent(async (version: string, count: number): Promise<Result<Page>> => {
    const data = result.version === version ? [...(result.data ?? [])] : [];
    try {
      while (data.length === 0 || (data.length < count && data.at(-1)?.cursor)) data.push(await fetchPage(data.at(-1)?.cursor));
      return { version, data };
    } catch (error) {
      return { ...result, error };
    }
  });
  useEffect(() => {
    let current = true;
    void load(`${revision} ${attempt}`, wanted).then((loaded) => current && setResult(loaded));
    return () => {
      current = false;
    };
  }, [revision, attempt, wanted]);
  const { data, error } = result;
  const more = data?.at(-1)?.cursor && !error ? (): void => setWanted(data.length + 1) : undefined;
  return { data, error, more, reload: () => setAttempt((count) => count + 1) };
}
