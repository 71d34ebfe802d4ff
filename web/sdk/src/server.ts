// The server API, for an application's backend. An API key must never reach a browser.

import { RequestError } from './codes';
import { limitConcurrency, type Limiter } from './concurrency';
import type { BatchMessage, ServerMessage, SystemMessage } from './generated/types';
import { uuidv7 } from './ids';
import { BotsApi, WebhooksApi } from './integrations';
import { ModerationApi } from './moderation';
import { ask, type Ask, type Asking } from './rest';
import { ActingUser, askWithKey, copyRequest, type FileContent, type KeyRequest } from './server-acting';
import type {
  BatchResults,
  ChangeMembers,
  CreateViewerToken,
  Custom,
  EnsureDirectRoom,
  EnsureRoom,
  FileInfo,
  FloatingReactions,
  IssueToken,
  Landed,
  Members,
  Page,
  PutRoomType,
  RetentionPolicy,
  RoomAccessSettings,
  RoomId,
  RoomKind,
  RoomType,
  RoomTypeList,
  SendSignal,
  ServerRoom,
  ServerRoomList,
  ServerUser,
  ServerUsers,
  TenantStatus,
  Tokens,
  Transcript,
  UpdateMessage,
  UpdateRetention,
  UpdateRoom,
  UpsertUser,
  UserId,
  ViewerCount,
  ViewerToken,
} from './types';

export interface ServerClientOptions {
  /** The server's URL. With several nodes, a retry goes to the next one. */
  base: string | readonly string[];
  apiKey: string;
  /** How often a request that is safe to repeat is retried after a temporary error. Defaults to 5. */
  retries?: number;
  /** Limits every request to one tenant: a workspace's id, or its external id as it is. */
  workspace?: string;
  /** How many requests may be in flight. Further calls wait in order, and their timeout starts when they are sent. Defaults to 32. */
  maxConcurrentRequests?: number;
}

export interface ServerUserFilter {
  /** Part of a username or display name. */
  q?: string;
  disabled?: boolean;
}

export interface ServerRoomFilter {
  /** Part of the room's name. */
  q?: string;
  kind?: RoomKind;
  archived?: boolean;
  /** Only the channels of this workspace. */
  workspace?: RoomId;
  /** Only the rooms of this user. */
  member?: UserId;
}

export interface BatchOptions {
  /** The idempotency key of the whole batch. */
  key?: string;
  /** Stops each room at its first refused message, so that a corrected repeat keeps the order. By default, only imports do. */
  ordered?: boolean;
}

const FIRST_DELAY_MS = 250;
const DELAY_MAX_MS = 10_000;

export class ServerClient {
  /** Calls any route with the API key, without retries. */
  readonly ask: Ask = (path, asking) => this.request(path, asking, 0);
  readonly webhooks: WebhooksApi = new WebhooksApi(this.ask);
  readonly bots: BotsApi = new BotsApi(this.ask);
  /** Slow mode, timeouts, bans and bulk deletion, also for viewers. The key needs the `moderation` scope. */
  readonly moderation: ModerationApi = new ModerationApi(this.ask);
  // A private field, so that logging the client does not print the key.
  readonly #apiKey: string;
  private readonly bases: string[];
  private readonly retries: number;
  private readonly workspace?: string;
  private readonly limit: Limiter;
  private current = 0;

  constructor({ base, apiKey, retries = 5, workspace, maxConcurrentRequests = 32 }: ServerClientOptions) {
    if (!apiKey || !base?.length) throw new TypeError('ServerClient needs `base` and `apiKey`; create a key with `hubbub apikey create`');
    if (!(maxConcurrentRequests >= 1)) throw new TypeError('`maxConcurrentRequests` must be at least 1');
    this.limit = limitConcurrency(maxConcurrentRequests);
    this.bases = [base].flat().map((url) => url.replace(/\/+$/, ''));
    this.#apiKey = apiKey.trim();
    this.retries = retries;
    this.workspace = workspace;
  }

  /** Creates or updates the user with this `external_id`. */
  upsertUser(body: UpsertUser): Promise<ServerUser> {
    return this.request('/v1/server/users', { method: 'POST', body });
  }

  user(user: UserId): Promise<ServerUser> {
    return this.request(`/v1/server/users/${user}`);
  }

  /** Yields every matching user, and fetches pages as needed. */
  async *users({ q, disabled }: ServerUserFilter = {}): AsyncGenerator<ServerUser> {
    for await (const page of this.pages<ServerUsers>('/v1/server/users', { q, disabled: disabled?.toString() })) yield* page.users;
  }

  /** Acts as a user or bot on the routes of users: files, pictures, the inbox and more. */
  as(user: UserId): ActingUser {
    return new ActingUser(user, (path, request, retries) => this.request(path, request, retries));
  }

  /** Reaches the user's open connections, at most once. `kind` must start with `app.`. */
  signalUser(user: UserId, body: SendSignal): Promise<void> {
    return this.request(`/v1/server/users/${user}/signals`, { method: 'POST', body }, 0);
  }

  setUserCustom(user: UserId, custom: Custom): Promise<void> {
    return this.request(`/v1/server/users/${user}/custom`, { method: 'PUT', body: { custom } });
  }

  /** Return `access` from the client's `getToken`. */
  issueToken(user: UserId, body: IssueToken = {}): Promise<Tokens> {
    return this.request(`/v1/server/users/${user}/tokens`, { method: 'POST', body });
  }

  /** Closes the user's connections and revokes their tokens. */
  disconnect(user: UserId): Promise<void> {
    return this.request(`/v1/server/users/${user}/disconnect`, { method: 'POST' });
  }

  /** Returns the room with this `external_id`, or the `direct` room of two `members`. The other fields apply only if it is created. */
  ensureRoom(body: EnsureRoom | EnsureDirectRoom): Promise<ServerRoom> {
    return this.request('/v1/server/rooms', { method: 'POST', body });
  }

  room(room: RoomId): Promise<ServerRoom> {
    return this.request(`/v1/server/rooms/${room}`);
  }

  /** Yields every matching room, and fetches pages as needed. */
  async *rooms({ q, kind, archived, workspace, member }: ServerRoomFilter = {}): AsyncGenerator<ServerRoom> {
    // `ext` has already encoded an external id, and the query encodes it again.
    const ids = { workspace: workspace && decodeURIComponent(workspace), member: member && decodeURIComponent(member) };
    const query = { q, kind, archived: archived?.toString(), ...ids };
    for await (const page of this.pages<ServerRoomList>('/v1/server/rooms', query)) yield* page.rooms;
  }

  /** Renames, archives or restores a room, or sets its type. Omitted fields keep their values. */
  updateRoom(room: RoomId, body: UpdateRoom): Promise<ServerRoom> {
    return this.request(`/v1/server/rooms/${room}`, { method: 'PATCH', body });
  }

  /** Deletes a room and its messages for good. Its external id cannot be used again. */
  deleteRoom(room: RoomId): Promise<Landed> {
    return this.request(`/v1/server/rooms/${room}`, { method: 'DELETE', key: uuidv7() });
  }

  /** Sets the picture from a JPEG, PNG, WebP or GIF image. `null` removes it. */
  setRoomPicture(room: RoomId, image: FileContent | null): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/picture`, image === null ? { method: 'DELETE' } : { method: 'PUT', file: image });
  }

  /** Reaches those who are connected to the room, at most once. `kind` must start with `app.`. */
  signalRoom(room: RoomId, body: SendSignal): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/signals`, { method: 'POST', body }, 0);
  }

  setRoomCustom(room: RoomId, custom: Custom): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/custom`, { method: 'PUT', body: { custom } });
  }

  /** Replaces the labels by which members filter their inboxes: at most 16, of up to 64 bytes without commas or white space. */
  setRoomLabels(room: RoomId, labels: readonly string[]): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/labels`, { method: 'PUT', body: { labels } });
  }

  /** Creates or replaces a type of the tenant, or of the server. It applies to every room that has it. */
  putRoomType(name: string, roles: PutRoomType): Promise<RoomType> {
    return this.request(`/v1/server/room-types/${encodeURIComponent(name)}`, { method: 'PUT', body: roles });
  }

  /** The tenant's own types, or without a tenant the server's. */
  async roomTypes(): Promise<RoomType[]> {
    return (await this.request<RoomTypeList>('/v1/server/room-types')).room_types;
  }

  /** Its rooms are no longer limited by it. */
  deleteRoomType(name: string): Promise<void> {
    return this.request(`/v1/server/room-types/${encodeURIComponent(name)}`, { method: 'DELETE' }, 0);
  }

  getAccess(room: RoomId): Promise<RoomAccessSettings> {
    return this.request(`/v1/server/rooms/${room}/access`);
  }

  /** Opens the room to viewers, or closes it. Absent fields are reset, including `budget`. */
  setAccess(room: RoomId, access: Partial<RoomAccessSettings>): Promise<RoomAccessSettings> {
    return this.request(`/v1/server/rooms/${room}/access`, { method: 'PUT', body: access });
  }

  /** A token that only reads this room, for `RoomViewer`. It lasts an hour by default and a day at most; `expires_at` is in Unix ms. */
  createViewerToken(room: RoomId, body: CreateViewerToken = {}): Promise<ViewerToken> {
    return this.request(`/v1/server/rooms/${room}/viewer-tokens`, { method: 'POST', body });
  }

  /** The connections that view the room, on all nodes. In a cluster the count can be eight seconds old. */
  async viewerCount(room: RoomId): Promise<number> {
    return (await this.request<ViewerCount>(`/v1/server/rooms/${room}/viewers`)).count;
  }

  /** Shows reactions to the room's audience, at most once and without storing them: `{ counts: { '🎉': 250 } }`. */
  sendFloatingReactions(room: RoomId, body: FloatingReactions): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/floating-reactions`, { method: 'POST', body }, 0);
  }

  members(room: RoomId, cursor?: string): Promise<Members> {
    return this.request(`/v1/server/rooms/${room}/members`, { query: { cursor, limit: 200 } });
  }

  /** Each change succeeds or fails on its own: check `failed`. */
  changeMembers(room: RoomId, body: ChangeMembers): Promise<BatchResults> {
    return this.request(`/v1/server/rooms/${room}/members`, { method: 'POST', body });
  }

  /** Up to 200 events after a seq, oldest first. */
  history(room: RoomId, after: number = 0): Promise<Page> {
    return this.request(`/v1/server/rooms/${room}/messages`, { query: { after, limit: 200 } });
  }

  /** Retries within this call post once. Set `key` if you may repeat the call itself. */
  post(body: ServerMessage): Promise<Landed> {
    return this.request('/v1/server/messages', { method: 'POST', body, key: uuidv7() });
  }

  /** Stores a file for a message of `postBatch` by this user, who need not be a member. Post the result's `attachment`, or it expires. */
  upload(room: RoomId, user: UserId, name: string, file: FileContent): Promise<FileInfo> {
    return this.request(`/v1/server/rooms/${room}/users/${user}/files`, { method: 'POST', query: { name }, file });
  }

  /**
   * Posts up to 1,000 messages, and imports those with `origin`; check `failed`.
   * The request is retried only if it has a `key`, or every message has one. A string as the second argument is the `key`.
   */
  postBatch(messages: readonly BatchMessage[], options?: string | BatchOptions): Promise<BatchResults> {
    const { key, ordered }: BatchOptions = typeof options === 'string' ? { key: options } : (options ?? {});
    const retries = key || messages.every((message) => message.key) ? this.retries : 0;
    return this.request('/v1/server/messages/batch', { method: 'POST', body: { messages, ordered }, key }, retries);
  }

  /** Messages with their edits and reactions applied, oldest first. Without `before` and `after`, the newest ones. */
  transcript(room: RoomId, query: { before?: number; after?: number; limit?: number } = {}): Promise<Transcript> {
    return this.request(`/v1/server/rooms/${room}/transcript`, { query });
  }

  /** Posts a message without a member as its author. Calls with the same `key` post once. */
  postSystemMessage(room: RoomId, body: SystemMessage, key: string = uuidv7()): Promise<Landed> {
    return this.request(`/v1/server/rooms/${room}/messages`, { method: 'POST', body, key });
  }

  /** Replaces any message's text, its custom data, or both. */
  editMessage(room: RoomId, seq: number, body: UpdateMessage): Promise<Landed> {
    return this.request(`/v1/server/rooms/${room}/messages/${seq}`, { method: 'PATCH', body, key: uuidv7() });
  }

  deleteMessage(room: RoomId, seq: number): Promise<Landed> {
    return this.request(`/v1/server/rooms/${room}/messages/${seq}`, { method: 'DELETE', key: uuidv7() });
  }

  /** The key needs the `privacy` scope. */
  retention(room: RoomId): Promise<RetentionPolicy> {
    return this.request(`/v1/rooms/${room}/retention`);
  }

  /** `max_age_s` also deletes existing messages, and on a workspace it covers the whole tenant. 0 turns a setting off. */
  updateRetention(room: RoomId, body: UpdateRetention): Promise<RetentionPolicy> {
    return this.request(`/v1/rooms/${room}/retention`, { method: 'PATCH', body });
  }

  /** Whether the tenant is suspended, and the progress of its erasure. */
  tenant(workspace: RoomId): Promise<TenantStatus> {
    return this.request(`/v1/server/tenants/${workspace}`);
  }

  /** Signs the tenant's users out, and refuses its tokens, new rooms and posts. The client must not be limited to a workspace. */
  suspendTenant(workspace: RoomId): Promise<TenantStatus> {
    return this.request(`/v1/server/tenants/${workspace}`, { method: 'PATCH', body: { suspended: true } });
  }

  resumeTenant(workspace: RoomId): Promise<TenantStatus> {
    return this.request(`/v1/server/tenants/${workspace}`, { method: 'PATCH', body: { suspended: false } });
  }

  /** Starts to erase the tenant's keys, rooms and users for good. Poll `tenant` until `erasure.finished_at` is set. */
  eraseTenant(workspace: RoomId): Promise<TenantStatus> {
    return this.request(`/v1/server/tenants/${workspace}`, { method: 'DELETE' });
  }

  private async *pages<T extends { cursor?: string }>(path: string, query: Asking['query']): AsyncGenerator<T> {
    let cursor: string | undefined;
    do {
      const page: T = await this.request<T>(path, { query: { ...query, cursor, limit: 200 } });
      yield page;
      cursor = page.cursor;
    } while (cursor);
  }

  private async request<T>(path: string, asking: KeyRequest = {}, retries: number = this.retries): Promise<T> {
    const request = { ...copyRequest(asking), workspace: this.workspace };
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.limit(() => this.sendToCurrentNode<T>(path, request));
      } catch (error) {
        if (!(error instanceof RequestError) || !error.temporary) throw error;
        const delay = Math.max(error.retryAfterMs ?? 0, Math.min(FIRST_DELAY_MS * 2 ** attempt, DELAY_MAX_MS));
        if (attempt >= retries || delay > DELAY_MAX_MS) throw error;
        await new Promise((resolve) => setTimeout(resolve, delay * (1 + Math.random() / 4)));
      }
    }
  }

  /** After a temporary error, the next node becomes the current one. */
  private async sendToCurrentNode<T>(path: string, request: KeyRequest): Promise<T> {
    const node = this.current;
    const isPlain = (request.user ?? request.file ?? request.workspace) === undefined;
    try {
      return await (isPlain ? ask : askWithKey)<T>(this.bases[node]!, path, this.#apiKey, request);
    } catch (error) {
      if (error instanceof RequestError && error.temporary) this.current = (node + 1) % this.bases.length;
      throw error;
    }
  }
}
