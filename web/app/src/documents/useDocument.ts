// Opens a document for a page. After the page is left, it stays open until its changes are saved.

import type { Client } from '@hubbub/sdk';
import { SharedDocument } from '@hubbub/sdk/documents';
import { useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { UnsavedCopy } from './unsaved';

export interface OpenDocument {
  shared: SharedDocument;
  /** With `discard`, unsaved changes are dropped instead of stored. */
  close: (discard?: boolean) => Promise<void>;
}

function open(client: Client, room: string, id: string): OpenDocument {
  const shared = new SharedDocument(client, room, id);
  const copy = new UnsavedCopy(shared);
  const warn = (event: BeforeUnloadEvent): void => {
    copy.write();
    if (shared.hasUnsaved) event.preventDefault();
  };
  let closing: Promise<void> | undefined;
  const close = (discard: boolean = false): Promise<void> => {
    if (closing) return closing;
    closing = copy.close(discard);
    unsubscribe();
    removeEventListener('beforeunload', warn);
    shared.close();
    return closing;
  };
  addEventListener('beforeunload', warn);
  const unsubscribe = useApp.subscribe((state, before) => {
    if (state.me !== before.me) void close();
  });
  return { shared, close };
}

export function useDocument(room: string, id: string): OpenDocument | null {
  const { client } = useEngine();
  const [opened, setOpened] = useState<OpenDocument | null>(null);
  useEffect(() => {
    const current = open(client, room, id);
    queueMicrotask(() => setOpened(current));
    return () => {
      const close = (): Promise<void> => current.close();
      void (current.shared.hasUnsaved ? current.shared.saved().then(close, close) : close());
    };
  }, [client, room, id]);
  return opened;
}

/** Renders again when the selected value changes. */
export function useShared<Value>(shared: SharedDocument, event: 'status' | 'editors', select: () => Value): Value {
  return useSyncExternalStore(
    useCallback((notify: () => void) => shared.on(event, notify), [shared, event]),
    select,
  );
}
