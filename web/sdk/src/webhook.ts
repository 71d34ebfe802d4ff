// Verifies requests from the server, as Standard Webhooks 1.0 specifies.

import type { ButtonClick, Custom, Event, Message, RoomId, Thread, UserId, WebhookEventType } from './types';

interface ExternalUser {
  user_external_id?: string;
  /** Absent for the server's default issuer. */
  user_issuer?: string;
  user_tenant?: RoomId;
}

interface Context extends ExternalUser {
  room: RoomId;
  room_external_id?: string | null;
  room_tenant?: RoomId;
  user: UserId;
}

type AccountEventType = Extract<WebhookEventType, `user.${string}`>;

export type WebhookPayload = { timestamp: string } & (
  | { type: 'message.created'; data: Context & Omit<Event, 'body'> & { body: { message: Message }; replay: boolean } }
  | {
      type: Exclude<WebhookEventType, 'message.created' | 'button.clicked' | AccountEventType>;
      data: Context & Event & { replay: boolean; external_ids?: Record<UserId, ExternalUser> };
    }
  | { type: 'message.before_send'; data: Context & { message: Message; target: number | null } }
  | { type: 'command.invoked'; data: Context & { command: string; text: string; thread: Thread | null } }
);

/** Also covers the types that a webhook receives only if it names them: `verifyWebhook<AnyWebhookPayload>(…)`. */
export type AnyWebhookPayload =
  | WebhookPayload
  | { type: 'button.clicked'; timestamp: string; data: Context & ButtonClick }
  | { type: AccountEventType; timestamp: string; data: ExternalUser & { user: UserId; name: string; display: string; disabled: boolean } };

/** How a webhook that has `batch` set receives room events: `verifyWebhook<WebhookBatchPayload>(…)`. */
export interface WebhookBatchPayload {
  type: 'batch';
  timestamp: string;
  /** The events are in order. Drop duplicates by their `id`, because a retry may be packed differently. */
  data: { room: RoomId; events: ({ id: string } & Exclude<WebhookPayload, { type: 'message.before_send' | 'command.invoked' }>)[] };
}

export type BeforeSendResponse =
  | { action: 'allow' }
  | { action: 'reject'; reason?: string }
  | { action: 'rewrite'; text?: string; custom?: Custom };

export class WebhookVerificationError extends Error {
  override name = 'WebhookVerificationError';
}

const TOLERANCE_S = 300;
const decode = (base64: string): Uint8Array<ArrayBuffer> => Uint8Array.from(atob(base64), (char) => char.charCodeAt(0));

/** Returns the payload, or rejects with a `WebhookVerificationError`. `body` must be the raw request body, not parsed JSON. */
export async function verifyWebhook<Payload = WebhookPayload>(
  secret: string,
  body: string | Uint8Array,
  headers: Headers | Record<string, string | string[] | undefined>,
): Promise<Payload> {
  const entries: [string, unknown][] = typeof headers.entries === 'function' ? [...headers.entries()] : Object.entries(headers);
  const header = (name: string): string => [entries.find(([key]) => key.toLowerCase() === name)?.[1]].flat().join(' ');
  const [id, timestamp] = [header('webhook-id'), header('webhook-timestamp')];
  if (!id || !/^\d+$/.test(timestamp)) throw new WebhookVerificationError('the webhook headers are missing or malformed');
  if (Math.abs(Date.now() / 1000 - Number(timestamp)) > TOLERANCE_S)
    throw new WebhookVerificationError('the timestamp is more than 5 minutes off');
  const text = typeof body === 'string' ? body : new TextDecoder().decode(body);
  const key = await crypto.subtle.importKey('raw', decode(secret.replace(/^whsec_/, '')), { name: 'HMAC', hash: 'SHA-256' }, false, [
    'verify',
  ]);
  const signed = new TextEncoder().encode(`${id}.${timestamp}.${text}`);
  for (const [, signature] of header('webhook-signature').matchAll(/(?:^| )v1,([A-Za-z0-9+/]{43}=)/g)) {
    if (await crypto.subtle.verify('HMAC', key, decode(signature!), signed)) return JSON.parse(text) as Payload;
  }
  throw new WebhookVerificationError('no signature matches');
}
