// Room keys for members who had no device when a message was sent. The sending device forwards them over Olm once they have one.
// A session never spans a membership change, so it covers only messages that the member is entitled to.

import { DecryptedToDeviceEvent, type OlmMachine, type ProcessedToDeviceEvent } from '@matrix-org/matrix-sdk-crypto-wasm';
import { uuidv7 } from '../ids';
import type { DeviceMessage, UserId } from '../types';
import { matrixUser } from './ids';
import { batches, isObject, parseObject, type Json } from './json';
import type { Transport } from './transport';

/** The session ids that each user is waiting for. */
type Pending = Record<UserId, string[]>;

const EVENT_TYPE = 'hubbub.room_keys';
/** Leaves room for Olm's envelope and base64 in a 32 KiB message. */
const BATCH_LENGTH = 12_000;

export async function rememberLateKey({ store }: Transport, users: UserId[], session: string): Promise<void> {
  await store.update<Pending>('late', (pending = {}) => ({
    ...pending,
    ...Object.fromEntries(users.map((user) => [user, [...(pending[user] ?? []), session]])),
  }));
}

/** Serves the waiting users whose devices are now known. */
export async function sendLateKeys(transport: Transport): Promise<void> {
  for (const [user, sessions] of Object.entries((await transport.store.get<Pending>('late')) ?? {})) {
    if (await forward(transport, user, sessions))
      await transport.store.update<Pending>('late', ({ [user]: _served, ...others } = {}) => others);
  }
}

async function forward(transport: Transport, user: UserId, sessions: string[]): Promise<boolean> {
  const { machine } = transport;
  const devices = (await machine.getUserDevices(matrixUser(user))).devices();
  if (devices.length === 0) return false;
  await transport.establish([user]);
  const exported = JSON.parse(await machine.exportRoomKeys(({ sessionId }) => sessions.includes(sessionId))) as Json[];
  for (const keys of batches(exported, BATCH_LENGTH)) {
    const messages: DeviceMessage[] = [];
    for (const device of devices) {
      // It fails if no session could be started, for example because the users no longer share a room.
      const content = parseObject(await device.encryptToDeviceEvent(EVENT_TYPE, { keys }).catch(() => undefined));
      if (content)
        messages.push({ to: { user, device: device.deviceId.toString() }, data: JSON.stringify({ type: 'm.room.encrypted', content }) });
    }
    if (messages.length === 0) return false;
    await transport.deliver(uuidv7(), messages);
  }
  return true;
}

/** Accepts only sessions that the sending device itself created. */
export async function importLateKeys(machine: OlmMachine, event: ProcessedToDeviceEvent): Promise<void> {
  if (!(event instanceof DecryptedToDeviceEvent)) return;
  const { type, content } = parseObject(event.rawEvent) ?? {};
  if (type !== EVENT_TYPE || !isObject(content) || !Array.isArray(content.keys)) return;
  const own = content.keys.filter((key) => isObject(key) && key.sender_key === event.encryptionInfo.senderCurve25519Key);
  try {
    await machine.importExportedRoomKeys(JSON.stringify(own), () => undefined);
  } catch {
    // Malformed keys from one sender must not block the inbox.
  }
}
