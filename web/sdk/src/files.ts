// Attachments, profile and room pictures, custom emoji and stickers.

import type { Auth } from './auth';
import { percentEncode } from './encoding';
import { readJson } from './http';
import type { CustomEmoji, CustomEmojiList, FileId, FileInfo, Pictures, RoomId, SharedFiles, StorageUsage, UserId } from './types';
import { binaryRequest, uploadResumably, type UploadOptions } from './upload';

/** `new FilesApi(client.auth)`. */
export class FilesApi {
  private readonly auth: Auth;

  constructor(auth: Auth) {
    this.auth = auth;
  }

  /** Uploads in chunks and resumes after temporary failures. Pass the result's `attachment` to `client.send`. */
  async upload(room: RoomId, content: Blob, options: UploadOptions = {}): Promise<FileInfo> {
    return this.get(await uploadResumably(this.auth, room, content, options));
  }

  /** Removes an upload that was not posted. */
  cancel(file: FileId): Promise<void> {
    return this.auth.ask(`/v1/uploads/${file}`, { method: 'DELETE' });
  }

  /** The file's details, with fresh links. */
  get(file: FileId): Promise<FileInfo> {
    return this.auth.ask(`/v1/files/${file}`);
  }

  /** The absolute URL of a link in any of these responses. */
  url(link: string): string {
    return this.auth.base + link;
  }

  list(room: RoomId, page: { before?: number; limit?: number } = {}): Promise<SharedFiles> {
    return this.auth.ask(`/v1/rooms/${room}/files`, { query: page });
  }

  usage(): Promise<StorageUsage> {
    return this.auth.ask('/v1/me/storage');
  }

  /** Takes up to 100 ids of each kind. */
  pictures({ users = [], rooms = [] }: { users?: UserId[]; rooms?: RoomId[] }): Promise<Pictures> {
    return this.auth.ask('/v1/pictures', { query: { users: users.join(), rooms: rooms.join() } });
  }

  /** Sets the user's picture, or that of a room. `null` removes it. */
  async setPicture(image: Blob | null, room?: RoomId): Promise<void> {
    await binaryRequest(this.auth, room ? `/v1/rooms/${room}/picture` : '/v1/me/picture', {
      method: image ? 'PUT' : 'DELETE',
      body: image,
    });
  }

  /** The workspace's custom emoji and stickers. */
  async emoji(workspace: RoomId): Promise<CustomEmoji[]> {
    return (await this.auth.ask<CustomEmojiList>(`/v1/workspaces/${workspace}/emoji`)).emoji;
  }

  /** With a `pack`, adds a sticker. */
  async addEmoji(workspace: RoomId, name: string, image: Blob, pack = ''): Promise<CustomEmoji> {
    const path = `/v1/workspaces/${workspace}/emoji?name=${percentEncode(name)}&pack=${percentEncode(pack)}`;
    return binaryRequest(this.auth, path, { method: 'POST', body: image }, readJson<CustomEmoji>);
  }

  removeEmoji(workspace: RoomId, file: FileId): Promise<void> {
    return this.auth.ask(`/v1/workspaces/${workspace}/emoji/${file}`, { method: 'DELETE' });
  }
}
