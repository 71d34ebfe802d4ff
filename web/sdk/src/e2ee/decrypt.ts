// Decrypts an event, and checks that the server delivered it as its sender made it.

import {
  DecryptionErrorCode,
  DecryptionSettings,
  MegolmDecryptionError,
  ShieldStateCode,
  TrustRequirement,
  type DecryptedRoomEvent,
} from '@matrix-org/matrix-sdk-crypto-wasm';
import { messageOf } from '../events';
import type { RoomLog } from '../log';
import type { Event, UserId } from '../types';
import { bindingOf, encryptedPartOf, EVENT_TYPE, incomingContent, incomingEnvelope, type Envelope } from './envelope';
import { matrixRoom, userName } from './ids';
import { isObject, parseObject } from './json';
import type { Transport } from './transport';
import type { Failure, Trust } from './types';

export type Opened = { envelope: Envelope; trust: Trust } | { failure: Failure };

const TRUST: Partial<Record<ShieldStateCode, Trust>> = {
  [ShieldStateCode.UnverifiedIdentity]: 'unverified',
  [ShieldStateCode.UnsignedDevice]: 'unsigned_device',
  [ShieldStateCode.VerificationViolation]: 'identity_changed',
};
const TAMPERED: Opened = { failure: 'tampered' };
const MALFORMED: Opened = { failure: 'malformed' };

/** `encryptedSince` is the seq from which the room admits no plaintext. */
export async function decryptEvent(
  { machine, store }: Transport,
  event: Event,
  encryptedSince: number,
  original?: Event,
): Promise<Opened | { missingSession: string }> {
  const part = encryptedPartOf(event);
  if (!part) return event.seq < encryptedSince ? plaintextOf(event) : TAMPERED;
  const { room, user, cmid, seq } = event;
  const { payload, recipients_at } = part.encrypted;
  const editsAnother =
    original && part.target !== undefined && (original.user !== user || original.room !== room || original.seq !== part.target);
  if (editsAnother || seq <= recipients_at) return TAMPERED;
  const content = parseObject(payload);
  if (typeof content?.session_id !== 'string') return MALFORMED;
  const wrapped = JSON.stringify({
    type: 'm.room.encrypted',
    event_id: `$${cmid}`,
    sender: userName(user),
    origin_server_ts: event.at,
    content,
  });
  let decrypted: DecryptedRoomEvent;
  try {
    decrypted = await machine.decryptRoomEvent(wrapped, matrixRoom(room), new DecryptionSettings(TrustRequirement.Untrusted));
  } catch (error) {
    if (!(error instanceof MegolmDecryptionError)) throw error;
    if ([DecryptionErrorCode.MissingRoomKey, DecryptionErrorCode.UnknownMessageIndex].includes(error.code))
      return { missingSession: content.session_id };
    return error.code === DecryptionErrorCode.UnableToDecrypt ? MALFORMED : TAMPERED;
  }
  const result = openEnvelope(decrypted, bindingOf(event, part, recipients_at));
  if ('failure' in result) return result;
  // The sender cannot know the seq, so each reader pins the first one that it sees.
  return (await store.update<number>(`seq ${room} ${user} ${cmid}`, (first) => first ?? seq)) === seq ? result : TAMPERED;
}

function openEnvelope(decrypted: DecryptedRoomEvent, binding: string): Opened {
  const { type, content } = parseObject(decrypted.event) ?? {};
  // Only the lax state singles out an unsigned device, and only the strict one an unverified user.
  const shield = decrypted.shieldState(false).code ?? decrypted.shieldState(true).code;
  if (type !== EVENT_TYPE || !isObject(content)) return MALFORMED;
  if (content.binding !== binding || shield === ShieldStateCode.MismatchedSender) return TAMPERED;
  const envelope = incomingEnvelope(content);
  return envelope ? { envelope, trust: shield === undefined ? 'verified' : (TRUST[shield] ?? 'unconfirmed') } : MALFORMED;
}

function plaintextOf(event: Event): Opened {
  const content = incomingContent(typeof event.body !== 'string' && 'edit' in event.body ? event.body.edit : messageOf(event));
  return content ? { envelope: { binding: '', content }, trust: 'unconfirmed' } : MALFORMED;
}

/** Whether the loaded history shows that the user was not a member at the seq. */
export function joinedAfter(log: RoomLog, user: UserId, seq: number): boolean {
  for (const span of log.spans) {
    let members: number | undefined;
    for (const { body, seq: at } of span.events) {
      if (typeof body === 'string') continue;
      if ('created' in body) members = body.created.members.length;
      if (!('member' in body)) continue;
      const { member } = body;
      // A role change leaves the member count as it was.
      if (at > seq && member.user === user) return members === undefined ? member.role === 'member' : member.members > members;
      members = member.members;
    }
  }
  return false;
}
