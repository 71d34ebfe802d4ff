// The plaintext inside a ciphertext: the content, and the event fields that it is bound to. Pure.

import { RequestError } from '../codes';
import { messageOf } from '../events';
import type { Attachment, Ciphertext, Event, OutgoingMessage } from '../types';
import { isObject, type Json } from './json';
import type { Content } from './types';

export const EVENT_TYPE = 'hubbub.message';
const TEXT_BYTES_MAX = 16 * 1024;
const ATTACHMENTS_MAX = 10;

export interface Envelope {
  binding: string;
  content: Content;
  /** Of a message: a digest of the members who got its key. */
  members?: string;
  /** Of a message: random, so that the key of its edits cannot be guessed. */
  secret?: string;
  /** Of an edit: the real content, encrypted for those who can read the message. */
  sealed?: string;
}

type Placement = Pick<OutgoingMessage, 'reply' | 'thread'> & { target?: number };

/** The sender encrypts this, and each reader compares it with the event that the server delivered. */
export function bindingOf(
  { room, user, cmid }: Pick<Event, 'room' | 'user' | 'cmid'>,
  { reply, thread, target }: Placement,
  recipientsAt: number,
): string {
  return JSON.stringify([
    room,
    user,
    cmid,
    recipientsAt,
    target ?? 0,
    reply ?? thread?.root ?? 0,
    thread?.root ?? 0,
    thread?.broadcast ?? false,
  ]);
}

export function encryptedPartOf(event: Event): (Placement & { encrypted: Ciphertext }) | undefined {
  if (typeof event.body !== 'string' && 'encrypted_edit' in event.body) {
    const { target, encrypted } = event.body.encrypted_edit;
    return { target, encrypted };
  }
  // Only the fields of the event's own kind count, or a stray `target` could pass an edit off as a message.
  const { encrypted, reply, thread } = messageOf(event) ?? {};
  return encrypted ? { encrypted, reply, thread } : undefined;
}

/** Applies the rules that the server applies to plaintext. */
export function outgoingContent({ text, attachments, custom }: OutgoingMessage): Content {
  const shown = text.trim() ? text : (attachments ?? []).map(({ name }) => name.replace(/[<>]/g, '')).join('\n');
  if (!shown) throw new RequestError('bad_request', 'field `text`: must not be empty');
  if (new TextEncoder().encode(shown).length > TEXT_BYTES_MAX) throw new RequestError('too_long', 'field `text`: exceeds `text_bytes_max`');
  return { text: shown, attachments, custom: custom ?? undefined };
}

export function incomingEnvelope(value: Json): Envelope | undefined {
  const content = incomingContent(value.content);
  const text = (field: keyof Envelope): string | undefined => (typeof value[field] === 'string' ? value[field] : undefined);
  return content && { content, binding: text('binding') ?? '', members: text('members'), secret: text('secret'), sealed: text('sealed') };
}

/** The server cannot validate encrypted content, so the reader must. */
export function incomingContent(value: unknown): Content | undefined {
  if (!isObject(value)) return undefined;
  const { text, attachments = [], custom } = value;
  if (typeof text !== 'string' || text.length > TEXT_BYTES_MAX) return undefined;
  if (!Array.isArray(attachments) || attachments.length > ATTACHMENTS_MAX || !attachments.every(isAttachment)) return undefined;
  return { text, ...(attachments.length > 0 && { attachments }), ...(isObject(custom) && { custom }) };
}

function isAttachment(value: unknown): value is Attachment {
  if (!isObject(value)) return false;
  const { id, name, content_type, size, width, height, duration_ms, placeholder, secret, waveform = [] } = value;
  if (typeof id !== 'string' || !/^[\da-f-]{36}$/.test(id) || !Array.isArray(waveform)) return false;
  const numbers: unknown[] = [size, width ?? 0, height ?? 0, duration_ms ?? 0, ...waveform];
  return (
    [name, content_type, placeholder ?? '', secret ?? ''].every((each) => typeof each === 'string') &&
    numbers.every((each) => typeof each === 'number' && each >= 0)
  );
}
