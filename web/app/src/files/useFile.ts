// Gives a component a file's details and links.

import type { FileId, FileInfo } from '@hubbub/sdk';
import { useCallback, useState, useSyncExternalStore } from 'react';
import { useFileService, useOnline } from './service';

/** `undefined` while loading, `null` if the file is gone. The links are absolute. */
export function useFile(id: FileId): FileInfo | null | undefined {
  const { api, files } = useFileService();
  const subscribe = useCallback((listener: () => void) => files.subscribe(id, listener), [files, id]);
  const info = useSyncExternalStore(subscribe, () => files.get(id));
  // A reconnect may select another node.
  useOnline();
  const absolute = (link?: string | null): string | undefined => (link ? api.url(link) : undefined);
  return info && { ...info, url: api.url(info.url), preview_url: absolute(info.preview_url), web_url: absolute(info.web_url) };
}

/** Keeps a link until it fails, so that a renewed link neither reloads an image nor interrupts playback. */
export function useStableSource(latest: string | null | undefined): { src: string | undefined; failed: boolean; onError: () => void } {
  const [{ src, failed }, setSource] = useState({ src: latest ?? undefined, failed: false });
  if (latest && latest !== src && (failed || !src)) setSource({ src: latest, failed: false });
  return { src, failed, onError: () => setSource({ src, failed: true }) };
}
