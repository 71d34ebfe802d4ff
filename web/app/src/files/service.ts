// Creates the file services once per page, passes them the server's signals, and resets them at sign-out.

import { FileCache, FilesApi, SYSTEM_USER, type Client } from '@hubbub/sdk';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { EmojiCache } from './emojiCache';
import { DecryptedFiles } from './encrypted';
import { PictureCache } from './pictureCache';
import { UploadQueue } from './uploadQueue';

interface FileService {
  api: FilesApi;
  uploads: UploadQueue;
  files: FileCache;
  decrypted: DecryptedFiles;
  pictures: PictureCache;
  emoji: EmojiCache;
}

let service: FileService | undefined;

function serviceOf(client: Client): FileService {
  if (service) return service;
  const api = new FilesApi(client.auth);
  const parts = {
    uploads: new UploadQueue(client, api),
    files: new FileCache(api),
    decrypted: new DecryptedFiles(),
    pictures: new PictureCache(api),
    emoji: new EmojiCache(api),
  };
  client.on('said', (frame) => {
    if (!('signal' in frame) || frame.signal.user !== SYSTEM_USER) return;
    const { kind, data, room } = frame.signal;
    if (kind === 'file') parts.files.changed(data);
    if (kind === 'picture') parts.pictures.load(data, 0);
    if (kind === 'profile') parts.pictures.changed(`users/${data}`);
    if (kind === 'emoji') parts.emoji.changed(room);
  });
  useApp.subscribe((now, before) => {
    if (now.me !== before.me) for (const part of Object.values(parts)) part.clear();
  });
  service = { api, ...parts };
  return service;
}

export const useFileService = (): FileService => serviceOf(useEngine().client);
export const useOnline = (): boolean => useApp((state) => state.connection === 'open');
