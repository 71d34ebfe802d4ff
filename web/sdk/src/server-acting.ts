// Calls a user's routes with an API key, through the `Hubbub-User` header.

import { queryString, readError, readJson, send } from './http';
import { uuidv7 } from './ids';
import type { Ask, Asking } from './rest';
import type { FileInfo, InboxPage, Landed, PostMessage, RoomId, RoomKind, UnreadCounts, UserId } from './types';

/** Names a user or room by its id in your system. `ServerClient` takes it wherever it takes a user or room. */
export const ext = (externalId: string | number): string => `ext:${encodeURIComponent(externalId)}`;

/** The content of a file. A stream is not accepted, because the server needs the length. */
export type FileContent = Blob | ArrayBuffer | Uint8Array<ArrayBuffer> | string;

/** A request with an API key, which may act as `user`, be limited to a `workspace` and have a `file` as its body. */
export interface KeyRequest extends Asking {
  user?: UserId;
  workspace?: string;
  file?: FileContent;
}

const TIMEOUT_MS = 15_000;
const UPLOAD_TIMEOUT_MS = 10 * 60_000;

export function askWithKey<T>(base: string, path: string, apiKey: string, request: KeyRequest): Promise<T> {
  const { method = 'GET', query, body, key, user, workspace, file } = request;
  const headers = {
    authorization: `Bearer ${apiKey}`,
    ...(user === undefined ? {} : { 'hubbub-user': user }),
    ...(workspace === undefined ? {} : { 'hubbub-workspace': encodeURIComponent(workspace) }),
    ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    ...(key ? { 'idempotency-key': key } : {}),
  };
  const init = { method, headers, body: file ?? JSON.stringify(body) };
  return send(`${base}${path}${queryString(query)}`, init, file === undefined ? TIMEOUT_MS : UPLOAD_TIMEOUT_MS, async (response) => {
    if (!response.ok) throw await readError(response);
    return readJson<T>(response);
  });
}

/** Copies what the caller could change while the request is queued. */
export function copyRequest(request: KeyRequest): KeyRequest {
  const { body, query, file } = request;
  return { ...request, body: body && JSON.parse(JSON.stringify(body)), query: { ...query }, file: file && copyFile(file) };
}

function copyFile(file: FileContent): FileContent {
  // The `slice` of a Node.js `Buffer` does not copy.
  if (file instanceof Uint8Array) return new Uint8Array(file);
  return file instanceof ArrayBuffer ? file.slice(0) : file;
}

export interface ActingInboxQuery {
  kind?: RoomKind;
  workspace?: RoomId;
  archived?: boolean;
  unread?: boolean;
  /** Only rooms with all of these labels. */
  labels?: readonly string[];
  /** Only the rooms that the user has hidden, which are otherwise left out. */
  hidden?: boolean;
  cursor?: string;
  limit?: number;
}

type Send = <T>(path: string, request: KeyRequest, retries?: number) => Promise<T>;

/** Acts as one user, with that user's permissions in each room. Get one from `ServerClient.as`. */
export class ActingUser {
  /** Calls any route that accepts `Hubbub-User`, without retries. */
  readonly ask: Ask = (path, asking) => this.request(path, asking ?? {}, 0);
  private readonly request: Send;

  constructor(user: UserId, request: Send) {
    this.request = (path, options, retries) => request(path, { ...options, user }, retries);
  }

  /** Unlike `ServerClient.post`, it can attach files and passes the before-send hook. Calls with the same `key` post once. */
  post(room: RoomId, body: PostMessage, key: string = uuidv7()): Promise<Landed> {
    return this.request(`/v1/rooms/${room}/messages`, { method: 'POST', body, key });
  }

  /** Post the result's `attachment` as the same user, or the file expires. */
  upload(room: RoomId, name: string, file: FileContent): Promise<FileInfo> {
    return this.request(`/v1/rooms/${room}/files`, { method: 'POST', query: { name }, file });
  }

  /** Sets the profile picture from a JPEG, PNG, WebP or GIF image. `null` removes it. */
  setPicture(image: FileContent | null): Promise<void> {
    return this.request('/v1/me/picture', image === null ? { method: 'DELETE' } : { method: 'PUT', file: image });
  }

  /** A page of the user's rooms, the most recently active first. */
  inbox({ archived, unread, labels, hidden, ...query }: ActingInboxQuery = {}): Promise<InboxPage> {
    const flags = { archived: archived?.toString(), unread: unread?.toString(), hidden: hidden ? 'true' : undefined };
    return this.request('/v1/inbox', { query: { ...query, ...flags, labels: labels?.join(',') } });
  }

  /** Hides a room from the user's inbox until its next message. With an `ordinal`, a later message keeps it listed. */
  hide(room: RoomId, ordinal?: number): Promise<void> {
    return this.request(`/v1/me/hidden/${room}`, { method: 'PUT', query: { ordinal } });
  }

  /** Returns a hidden room to the user's inbox. */
  unhide(room: RoomId): Promise<void> {
    return this.request(`/v1/me/hidden/${room}`, { method: 'DELETE' });
  }

  /** A page of the user's rooms with unread messages. */
  unread(cursor?: string): Promise<UnreadCounts> {
    return this.request('/v1/me/unread', { query: { cursor, limit: 200 } });
  }
}
