// What a viewer does over HTTP: reports, attention, and links to attachments.

import { RequestError } from '../codes';
import { queryString } from '../http';
import { ask, type Asking } from '../rest';
import type { CreatedReport, CreateReport, RoomId, UserId, ViewerPolicy, ViewerToken } from '../types';
import type { ViewerConnection } from './connection';

/** `preview` is a small image, and `web` a version that browsers can show or play. */
export type AttachmentVariant = 'original' | 'preview' | 'web';

/** An attachment token lasts 15 minutes, so a link is valid for at least five. */
const ATTACHMENT_TOKEN_REUSE_MS = 10 * 60_000;
/** A viewer token's expiry is unknown here. */
const VIEWER_TOKEN_REUSE_MS = 60_000;

export class ViewerRest {
  private readonly connection: ViewerConnection;
  private linkToken?: { token: Promise<string | undefined>; user: UserId | null; until: number };

  constructor(connection: ViewerConnection) {
    this.connection = connection;
  }

  async report(policy: ViewerPolicy, body: CreateReport): Promise<CreatedReport> {
    const token = policy === 'token' ? await this.connection.freshViewerToken() : undefined;
    return this.request('/v1/reports', { body, query: { token } });
  }

  async attachmentUrl(policy: ViewerPolicy, room: RoomId, seq: number, file: string, variant: AttachmentVariant): Promise<string> {
    const token = policy === 'anyone' ? undefined : await this.tokenForLinks(policy, room);
    return `${this.connection.base}/v1/rooms/${room}/messages/${seq}/attachments/${file}/${variant}${queryString({ token })}`;
  }

  /** One token serves every link, so that a list of images costs one request. */
  private tokenForLinks(policy: ViewerPolicy, room: RoomId): Promise<string | undefined> {
    const known = this.linkToken;
    const user = policy === 'signed_in' ? this.connection.user : null;
    if (known && known.user === user && Date.now() < known.until) return known.token;
    const token: Promise<string | undefined> = user
      ? this.request<ViewerToken>(`/v1/rooms/${room}/attachment-tokens`).then((response) => response.token)
      : this.connection.freshViewerToken();
    const fresh = { token, user, until: Date.now() + (user ? ATTACHMENT_TOKEN_REUSE_MS : VIEWER_TOKEN_REUSE_MS) };
    this.linkToken = fresh;
    token.catch(() => (fresh.until = 0));
    return token;
  }

  /** Renews a refused access token once. */
  async request<T>(path: string, asking: Asking = {}, stale: boolean = false): Promise<T> {
    const access = await this.connection.accessToken(stale);
    try {
      return await ask<T>(this.connection.base, path, access, { method: 'POST', ...asking });
    } catch (error) {
      const isRefused = error instanceof RequestError && (error.code === 'token_expired' || error.code === 'unauthenticated');
      if (stale || !isRefused) throw error;
      return this.request(path, asking, true);
    }
  }
}
