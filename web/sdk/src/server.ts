// The server API, for an application's backend. An API key must never reach a browser.

import { RequestError } from './codes';
import { uuidv7 } from './ids';
import { BotsApi, WebhooksApi } from './integrations';
import { ModerationApi } from './moderation';
import { ask, type Ask, type Asking } from './rest';
import type {
  BatchResults,
  ChangeMembers,
  CreateViewerToken,
  Custom,
  EnsureRoom,
  IssueToken,
  Landed,
  Members,
  Page,
  RoomAccess,
  RoomId,
  ServerMessage,
  ServerRoom,
  ServerUser,
  Tokens,
  UpsertUser,
  UserId,
  ViewerToken,
} from './types';

export interface ServerClientOptions {
  /** The server's URL. With several nodes, a retry goes to the next one. */
  base: string | readonly string[];
  apiKey: string;
  /** How often a request that is safe to repeat is retried after a temporary error. Defaults to 5. */
  retries?: number;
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
  private current = 0;

  constructor({ base, apiKey, retries = 5 }: ServerClientOptions) {
    if (!apiKey || !base?.length) throw new TypeError('ServerClient needs `base` and `apiKey`; create a key with `hubbub apikey create`');
    this.bases = [base].flat().map((url) => url.replace(/\/+$/, ''));
    this.#apiKey = apiKey.trim();
    this.retries = retries;
  }

  /** Creates or updates the user with this `external_id`. */
  upsertUser(body: UpsertUser): Promise<ServerUser> {
    return this.request('/v1/server/users', { method: 'POST', body });
  }

  user(user: UserId): Promise<ServerUser> {
    return this.request(`/v1/server/users/${user}`);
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

  /** Returns the room with this `external_id`. The other fields apply only if it has to be created. */
  ensureRoom(body: EnsureRoom): Promise<ServerRoom> {
    return this.request('/v1/server/rooms', { method: 'POST', body });
  }

  room(room: RoomId): Promise<ServerRoom> {
    return this.request(`/v1/server/rooms/${room}`);
  }

  setRoomCustom(room: RoomId, custom: Custom): Promise<void> {
    return this.request(`/v1/server/rooms/${room}/custom`, { method: 'PUT', body: { custom } });
  }

  getAccess(room: RoomId): Promise<RoomAccess> {
    return this.request(`/v1/server/rooms/${room}/access`);
  }

  /** Opens the room to viewers, or closes it. Absent fields are `closed` and `false`. */
  setAccess(room: RoomId, access: Partial<RoomAccess>): Promise<RoomAccess> {
    return this.request(`/v1/server/rooms/${room}/access`, { method: 'PUT', body: access });
  }

  /** A token that only reads this room, for `RoomViewer`. It lasts an hour by default and a day at most; `expires_at` is in Unix ms. */
  createViewerToken(room: RoomId, body: CreateViewerToken = {}): Promise<ViewerToken> {
    return this.request(`/v1/server/rooms/${room}/viewer-tokens`, { method: 'POST', body });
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

  /** Posts up to 1,000 messages; check `failed`. The request is retried only if it has a `key`, or every message has one. */
  postBatch(messages: readonly ServerMessage[], key?: string): Promise<BatchResults> {
    const retries = key || messages.every((message) => message.key) ? this.retries : 0;
    return this.request('/v1/server/messages/batch', { method: 'POST', body: { messages }, key }, retries);
  }

  deleteMessage(room: RoomId, seq: number): Promise<Landed> {
    return this.request(`/v1/server/rooms/${room}/messages/${seq}`, { method: 'DELETE', key: uuidv7() });
  }

  private async request<T>(path: string, asking?: Asking, retries: number = this.retries): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      const node = this.current;
      try {
        return await ask<T>(this.bases[node]!, path, this.#apiKey, asking);
      } catch (error) {
        if (!(error instanceof RequestError) || !error.temporary) throw error;
        this.current = (node + 1) % this.bases.length;
        const delay = Math.max(error.retryAfterMs ?? 0, Math.min(FIRST_DELAY_MS * 2 ** attempt, DELAY_MAX_MS));
        if (attempt >= retries || delay > DELAY_MAX_MS) throw error;
        await new Promise((resolve) => setTimeout(resolve, delay * (1 + Math.random() / 4)));
      }
    }
  }
}
