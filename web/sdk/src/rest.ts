// The REST side: one function that asks, with the access token, and turns problem+json into an error with the code of the one table.

import { decodePage } from './events';
import { LEVEL } from './generated/types';
import { queryString, readError, readJson, send } from './http';
import { withTotalsIfKnown } from './retry';
import type {
  ChannelEntry, Device, MemberEntry, Profile, ReceiptEntry, RoomId, RoomState, RoomKind, RoomSettings, Tokens, UserId, Event, HistoryQuery, Page,
  Pins, ReactionPage, RoomReactions,
} from './types';

export interface Asking { method?: string; body?: unknown; key?: string; query?: Record<string, string | number | boolean | undefined>; native?: boolean; keepalive?: boolean; carriesProof?: boolean }
export type Ask = <T>(path: string, asking?: Asking) => Promise<T>;

const TIMEOUT_MS = 15_000;
/** The routes that need not return JSON: files, incoming webhooks, a document's export and a room's archive. */
const DOWNLOADS = /^\/v1\/(files\/|hooks\/|rooms\/.+\/(export|archive)(\?|$))/;

export async function ask<T>(base: string, path: string, access: string | null, asking: Asking = {}): Promise<T> {
  return send(`${base}${path}${queryString(asking.query)}`, {
    method: asking.method ?? 'GET',
    credentials: 'same-origin',
    // React Native's `fetch` has no cache modes. It would add a query parameter instead, which the server refuses.
    // With one, Chromium also repeats the preflight of each request that has a token or a body.
    cache: 'cache' in Request.prototype && !access && asking.body === undefined ? 'no-store' : undefined,
    keepalive: asking.keepalive,
    headers: {
      ...(access && { authorization: `Bearer ${access}` }),
      ...(asking.body !== undefined && { 'content-type': 'application/json' }),
      ...(asking.native && { 'hubbub-client': 'native' }),
      ...(asking.key && { 'idempotency-key': asking.key }),
    },
    ...(asking.body !== undefined && { body: JSON.stringify(asking.body) }),
  }, TIMEOUT_MS, async (response) => {
    if (!response.ok) throw await readError(response);
    return readJson<T>(response, DOWNLOADS.test(path));
  });
}

/** Reads a page whose query may have `totals`. */
export const askPage = <T>(ask: Ask, path: string, asked: NonNullable<Asking['query']>): Promise<T> => withTotalsIfKnown(asked, (query) => ask<T>(path, { query }));

/** Every list and look-up that the app needs. */
export const reads = (ask: Ask) => ({
  me: () => ask<Profile>('/v1/me'),
  changeProfile: (display: string) => ask<Profile>('/v1/me', { method: 'PATCH', body: { display } }),
  users: (q: string, limit = 20) => ask<{ users: Profile[] }>('/v1/users', { query: { q, limit } }).then((found) => found.users),
  profiles: (ids: UserId[]) => ask<{ users: Profile[] }>('/v1/users', { query: { ids: ids.join(',') } }).then((found) => found.users),
  devices: () => ask<{ devices: Device[] }>('/v1/devices').then((found) => found.devices),
  /** Devices whose sign-in has expired or was ended by a password change. `revoke` tells them to delete their encryption keys. */
  inactiveDevices: () => ask<{ inactive?: Device[] }>('/v1/devices').then((found) => found.inactive ?? []),
  revoke: (login: string) => ask<void>(`/v1/devices/${login}`, { method: 'DELETE' }),
  revokeOthers: () => ask<void>('/v1/devices', { method: 'DELETE' }),
  room: (room: RoomId) => ask<RoomState>(`/v1/rooms/${room}`),
  createRoom: (body: { room?: RoomId; kind: RoomKind; settings: RoomSettings; members: UserId[] }, key: string) =>
    ask<{ room: RoomId }>('/v1/rooms', { method: 'POST', body, key }),
  members: (room: RoomId, cursor?: string) =>
    ask<{ members: MemberEntry[]; cursor?: string }>(`/v1/rooms/${room}/members`, { query: { cursor, limit: 200 } }),
  channels: (workspace: RoomId, cursor?: string) =>
    ask<{ channels: ChannelEntry[]; cursor?: string }>(`/v1/workspaces/${workspace}/channels`, { query: { cursor, limit: 200 } }),
  receipts: (room: RoomId, cursor?: string) =>
    ask<{ receipts: ReceiptEntry[]; cursor?: string }>(`/v1/rooms/${room}/receipts`, { query: { cursor, limit: 200 } }),
  pins: (room: RoomId, cursor?: string, { totals }: { totals?: boolean } = {}) => askPage<Pins>(ask, `/v1/rooms/${room}/pins`, { cursor, limit: 100, level: LEVEL, totals }),
  /** A page of everybody who has reacted to a message, or only with `emoji`. */
  reactions: (room: RoomId, seq: number, query: { emoji?: string; cursor?: string; limit?: number } = {}) =>
    ask<ReactionPage>(`/v1/rooms/${room}/messages/${seq}/reactions`, { query }),
  /** The current totals of up to 200 messages. */
  reactionTotals: (room: RoomId, seqs: readonly number[]) =>
    ask<RoomReactions>(`/v1/rooms/${room}/reactions`, { query: { seqs: seqs.join(',') } }).then((found) => found.reactions),
  putMember: (room: RoomId, user: UserId, key: string) => ask<void>(`/v1/rooms/${room}/members/${user}`, { method: 'PUT', body: {}, key }),
  page: (room: RoomId, query: Record<string, number>) => ask<Page & { events: Event[] }>(`/v1/rooms/${room}/messages`, { query: { level: LEVEL, ...query } }).then(decodePage),
  compactPage: (room: RoomId, query: HistoryQuery) => askPage<Page>(ask, `/v1/rooms/${room}/messages`, { ...query, compact: 'true', level: LEVEL }).then(decodePage),
});

export type { Tokens };
