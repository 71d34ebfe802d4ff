// What the composer is doing. A reply target is part of the draft: it survives switching rooms, reloading and editing another message.

import type { Event } from '@hubbub/sdk';
import { editKey } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useState } from 'react';
import { LATER } from '../model/overlay';
import { REPLIES_ITEM, unsent } from '../model/unsent';
import { useEngine } from '../model/use';

/** `target` is a seq, or the cmid of a message that was unsent when the edit began. */
export type Mode = { kind: 'reply'; seq: number } | { kind: 'edit'; target: number | string } | null;
type Reply = Extract<Mode, { kind: 'reply' }>;

export const editOf = ({ seq, cmid }: Event): NonNullable<Mode> => ({ kind: 'edit', target: seq >= LATER ? cmid : seq });

const stored = (): Record<string, Reply | undefined> => JSON.parse(localStorage.getItem(REPLIES_ITEM) ?? '{}') as Record<string, Reply>;

function editInProgress(composer: string): Mode {
  const prefix = editKey(composer, '');
  const found = unsent.keys().find((key) => key.startsWith(prefix));
  const target = found?.slice(prefix.length);
  return target ? { kind: 'edit', target: Number(target) || target } : null;
}

export function useMode(room: string): { mode: Mode; start: (mode: NonNullable<Mode>) => void; finish: () => void } {
  const { client, drafts } = useEngine();
  const [mode, setMode] = useState<Mode>(() => editInProgress(room) ?? stored()[room] ?? null);
  const start = useCallback(
    (next: Mode): void => {
      if (next?.kind !== 'edit') localStorage.setItem(REPLIES_ITEM, JSON.stringify({ ...stored(), [room]: next ?? undefined }));
      setMode(next);
    },
    [room],
  );
  const finish = useCallback(() => {
    if (mode?.kind === 'edit') drafts.set(editKey(room, mode.target), '');
    start(mode?.kind === 'edit' ? (stored()[room] ?? null) : null);
  }, [drafts, mode, room, start]);
  // Deleting or retrying an unsent message leaves nothing under its cmid to edit.
  useEffect(
    () => client.outbox.on('withdrawn', (cmid) => mode?.kind === 'edit' && mode.target === cmid && finish()),
    [client, mode, finish],
  );
  // Another tab has finished the edit or the reply. Otherwise the next message here would overwrite or quote the old one.
  useEffect(() => {
    if (!mode) return undefined;
    const follow = ({ key, newValue }: StorageEvent): void => {
      const next = stored()[room] ?? null;
      const hasEnded =
        mode.kind === 'edit' ? !newValue && key?.endsWith(editKey(room, mode.target)) : key === REPLIES_ITEM && next?.seq !== mode.seq;
      if (hasEnded) setMode(next);
    };
    addEventListener('storage', follow);
    return () => removeEventListener('storage', follow);
  }, [mode, room]);
  return { mode, start, finish };
}
