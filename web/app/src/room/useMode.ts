// What the composer is doing. A reply target is part of the draft: it survives switching rooms, reloading and editing another message.

import { editKey } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useState } from 'react';
import { REPLIES_ITEM, unsent } from '../model/unsent';
import { useEngine } from '../model/use';

export type Mode = { kind: 'reply' | 'edit'; seq: number } | null;

const stored = (): Record<string, Mode | undefined> => JSON.parse(localStorage.getItem(REPLIES_ITEM) ?? '{}') as Record<string, Mode>;

function editInProgress(composer: string): Mode {
  const seqOf = (key: string): number => Number(key.split('/').at(-1));
  const found = unsent.keys().find((key) => key === editKey(composer, seqOf(key)));
  return found ? { kind: 'edit', seq: seqOf(found) } : null;
}

export function useMode(room: string): { mode: Mode; start: (mode: NonNullable<Mode>) => void; finish: () => void } {
  const { drafts } = useEngine();
  const [mode, setMode] = useState<Mode>(() => editInProgress(room) ?? stored()[room] ?? null);
  const start = useCallback(
    (next: Mode): void => {
      if (next?.kind !== 'edit') localStorage.setItem(REPLIES_ITEM, JSON.stringify({ ...stored(), [room]: next ?? undefined }));
      setMode(next);
    },
    [room],
  );
  const finish = useCallback(() => {
    if (mode?.kind === 'edit') drafts.set(editKey(room, mode.seq), '');
    start(mode?.kind === 'edit' ? (stored()[room] ?? null) : null);
  }, [drafts, mode, room, start]);
  // Another tab has finished the edit or the reply. Otherwise the next message here would overwrite or quote the old one.
  useEffect(() => {
    if (!mode) return undefined;
    const follow = ({ key, newValue }: StorageEvent): void => {
      const next = stored()[room] ?? null;
      const hasEnded =
        mode.kind === 'edit' ? !newValue && key?.endsWith(editKey(room, mode.seq)) : key === REPLIES_ITEM && next?.seq !== mode.seq;
      if (hasEnded) setMode(next);
    };
    addEventListener('storage', follow);
    return () => removeEventListener('storage', follow);
  }, [mode, room]);
  return { mode, start, finish };
}
