// Creates the file services once per page, passes them the server's signals, and resets them at sign-out.

import { FileCache, FilesApi, OutboxFiles, UploadQueue, watchSignal } from '@hubbub/sdk';
import { pictureCache, type LookupCache } from '@hubbub/sdk/browser';
import { useCallback, useSyncExternalStore } from 'react';
import type { Engine } from '../model/engine';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { EmojiCache } from './emojiCache';
import { DecryptedFiles, encryptUpload } from './encrypted';
import { dropRefusedRepeats, migrateUploads } from './legacyUploads';
import { useFiles } from './store';

interface FileService {
  api: FilesApi;
  outbox: OutboxFiles;
  files: FileCache;
  decrypted: DecryptedFiles;
  pictures: LookupCache<string>;
  emoji: EmojiCache;
}

let service: FileService | undefined;

const confirmLeaving = (event: Event): void => event.preventDefault();

function serviceOf(engine: Engine): FileService {
  if (service) return service;
  const { client } = engine;
  const api = new FilesApi(client.auth);
  const parts = {
    files: new FileCache(api),
    decrypted: new DecryptedFiles(),
    pictures: pictureCache(client, api),
    emoji: new EmojiCache(api),
  };
  watchSignal(client, 'file', ({ data }) => parts.files.changed(data));
  watchSignal(client, 'emoji', ({ room }) => parts.emoji.changed(room));
  const queue = new UploadQueue(client, encryptUpload);
  queue.on('change', (uploads) => {
    useFiles.setState({ uploads });
    if (uploads.length > 0) addEventListener('beforeunload', confirmLeaving);
    else removeEventListener('beforeunload', confirmLeaving);
  });
  const outbox = new OutboxFiles(client, queue);
  useFiles.setState({ outbox });
  useApp.subscribe((now, before) => {
    if (now.me === before.me) return;
    for (const part of Object.values(parts)) part.clear();
    // The files of sent messages follow their outbox entries.
    queue.forget(queue.uploads.filter(({ group }) => !client.outbox.entries.some(({ cmid }) => cmid === group)));
    if (now.me) migrateUploads(client.outbox, now.me);
  });
  if (getApp().me) migrateUploads(client.outbox, getApp().me);
  dropRefusedRepeats(client.outbox);
  service = { api, outbox, ...parts };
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
