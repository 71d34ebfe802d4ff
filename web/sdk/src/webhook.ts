// Verifies requests from the server, as Standard Webhooks 1.0 specifies.

import type { Custom, Event, Message, RoomId, Thread, UserId, WebhookEventType } from './types';

interface Context {
  room: RoomId;
  room_external_id?: string | null;
  user: UserId;
}

export type WebhookPayload = { timestamp: string } & (
  | { type: 'message.created'; data: Context & Omit<Event, 'body'> & { body: { message: Message }; replay: boolean } }
  | { type: Exclude<WebhookEventType, 'message.created'>; data: Context & Event & { replay: boolean } }
  | { type: 'message.before_send'; data: Context & { message: Message; target: number | null } }
  | { type: 'command.invoked'; data: Context & { command: string; text: string; thread: Thread | null } }
);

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
export async function verifyWebhook(
  secret: string,
  body: string | Uint8Array,
  headers: Headers | Record<string, string | string[] | undefined>,
): Promise<WebhookPayload> {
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
    if (await crypto.subtle.verify('HMAC', key, decode(signature!), signed)) return JSON.parse(text) as WebhookPayload;
  }
  throw new WebhookVerificationError('no signature matches');
}
