// A room's folder: files with paths and versions.

import type { Auth } from './auth';
import type {
  AddFileVersion,
  DeviceToken,
  FileId,
  FileVersion,
  FileVersions,
  FolderPage,
  FolderStatus,
  Reauthentication,
  RoomId,
} from './types';
import { uploadResumably, type UploadOptions } from './upload';

export interface PutFileOptions extends Omit<UploadOptions, 'name' | 'exact'> {
  /** The path's current file. Omit it for a new or deleted path. */
  replaces?: FileId;
}

/** `new FolderApi(client.auth, room)`. A change rejects with `name_taken` if someone else changed the path first. */
export class FolderApi {
  private readonly auth: Auth;
  private readonly room: RoomId;
  private readonly route: string;

  constructor(auth: Auth, room: RoomId) {
    this.auth = auth;
    this.room = room;
    this.route = `/v1/rooms/${room}/folder`;
  }

  /** The latest version of every path, sorted by path. A deleted path has no `file`. */
  async list(): Promise<FileVersion[]> {
    const pages: FolderPage[] = [];
    do pages.unshift(await this.auth.ask<FolderPage>(this.route, { query: { cursor: pages[0]?.cursor } }));
    while (pages[0]?.cursor);
    return pages.flatMap(({ files }) => files).sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  status(): Promise<FolderStatus> {
    return this.auth.ask(`${this.route}/status`);
  }

  /** Newest first. `FilesApi.get(version.file)` returns a download link. */
  async versions(path: string): Promise<FileVersion[]> {
    return (await this.auth.ask<FileVersions>(`${this.route}/versions`, { query: { path } })).versions;
  }

  /** Uploads the content unchanged and makes it the path's latest version. */
  async put(path: string, content: Blob, { replaces, ...options }: PutFileOptions = {}): Promise<FileVersion> {
    const file = await uploadResumably(this.auth, this.room, content, { ...options, name: path.split('/').pop(), exact: true });
    return this.addVersion({ path, file, replaces });
  }

  /** With the file of an existing version, restores or copies it. */
  addVersion(body: AddFileVersion): Promise<FileVersion> {
    return this.auth.ask(`${this.route}/versions`, { method: 'POST', body });
  }

  /** Deletes the path and keeps its versions. */
  delete({ path, file }: FileVersion): Promise<FileVersion> {
    return this.addVersion({ path, replaces: file });
  }

  /** Permanently removes the earlier version with this id, or all earlier versions. */
  purge(path: string, version?: number): Promise<void> {
    return this.auth.ask(`${this.route}/versions`, { method: 'DELETE', query: { path, version } });
  }

  /** A token that signs in one `hubbub files sync` directory as this user. It is not limited to this room. */
  async createDeviceToken(proof: Reauthentication): Promise<string> {
    return (await this.auth.ask<DeviceToken>('/v1/me/device-tokens', { method: 'POST', body: proof, carriesProof: true })).refresh;
  }
}
