// A number that changes whenever the user's followed threads or saved messages have to be fetched again.

import { watchThreads } from '@hubbub/sdk';
import { useEffect, useState } from 'react';
import { useEngine } from '../model/use';

/** A busy thread causes at most one fetch in this time. */
const BATCH_MS = 300;

/** Without a `list`, only a new connection changes it. */
export function useRevision(list?: 'followed' | 'saved'): number {
  const { client } = useEngine();
  const [revision, setRevision] = useState(0);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const advance = (): void => {
      timer = undefined;
      setRevision((count) => count + 1);
    };
    const later = (): void => void (timer ??= setTimeout(advance, BATCH_MS));
    const stops = [client.on('ready', advance), watchThreads(client, list ? { [list]: later } : {})];
    return () => {
      clearTimeout(timer);
      for (const stop of stops) stop();
    };
  }, [client, list]);
  return revision;
}
