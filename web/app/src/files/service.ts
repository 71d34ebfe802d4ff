// Creates the file services once per page, passes them the server's signals, and resets them at sign-out.

import { FileCache, FilesApi, watchSignal, type Entry } from '@hubbub/sdk';
import { pictureCache, type LookupCache } from '@hubbub/sdk/browser';
import { useCallback, useSyncExternalStore } from 'react';
import type { Engine } from '../model/engine';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { EmojiCache } from './emojiCache';
import { DecryptedFiles } from './encrypted';
import { UploadQueue } from './uploadQueue';

interface FileService {
  api: FilesApi;
  uploads: UploadQueue;
  files: FileCache;
  decrypted: DecryptedFiles;
  pictures: LookupCache<string>;
  emoji: EmojiCache;
}

let service: FileService | undefined;

/** A repeat has uploaded its files again, under new IDs. If the server has the first attempt, it therefore reports a conflict. */
const isRefusedRepeat = ({ act, error }: Entry): boolean =>
  error?.code === 'id_conflict' && 'post' in act && act.post.attachments !== undefined;

function serviceOf(engine: Engine): FileService {
  if (service) return service;
  const { client } = engine;
  const api = new FilesApi(client.auth);
  const parts = {
    uploads: new UploadQueue(client, api),
    files: new FileCache(api),
    decrypted: new DecryptedFiles(),
    pictures: pictureCache(client, api),
    emoji: new EmojiCache(api),
  };
  watchSignal(client, 'file', ({ data }) => parts.files.changed(data));
  watchSignal(client, 'emoji', ({ room }) => parts.emoji.changed(room));
  // The refusal can also come before the service is created, or be stored by an earlier page.
  const dropRepeats = (): void => client.outbox.entries.filter(isRefusedRepeat).forEach(({ cmid }) => void engine.withdraw(cmid));
  client.outbox.on('failed', dropRepeats);
  void client.outbox.reload().then(dropRepeats);
  useApp.subscribe((now, before) => {
    if (now.me === before.me) return;
    for (const part of Object.values(parts)) part.clear();
    if (now.me) parts.uploads.open(now.me);
  });
  if (getApp().me) parts.uploads.open(getApp().me);
  service = { api, ...parts };
  return service;
}

export const useFileService = (): FileService => serviceOf(useEngine());
export const useOnline = (): boolean => useApp((state) => state.connection === 'open');

/** `key` is `users/<id>` or `rooms/<id>`. */
export function usePictureLink(key: string): string | undefined {
  const { pictures } = useFileService();
  const subscribe = useCallback((notify: () => void) => pictures.subscribe(key, notify), [pictures, key]);
  return useSyncExternalStore(subscribe, () => pictures.get(key));
}
