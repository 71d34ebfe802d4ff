// Each room's outbound Megolm session. Every new recipient list starts a new session.

import { EncryptionSettings } from '@matrix-org/matrix-sdk-crypto-wasm';
import type { Encryptor } from '../client';
import { RequestError } from '../codes';
import type { Act, RoomId, RoomRecipients, UserId } from '../types';
import { digestOfMembers, editFields } from './edits';
import { bindingOf, EVENT_TYPE, outgoingContent, type Envelope } from './envelope';
import { matrixRoom, matrixUser } from './ids';
import { wellFormedJson } from './json';
import { rememberLateKey } from './late-keys';
import { randomBase64 } from './seal';
import { hasCode, type Transport } from './transport';

/** Both are within the library's own limits, beyond which it refuses to encrypt. */
const SESSION_MESSAGES_MAX = 100;
const SESSION_MS_MAX = 24 * 3_600_000;
const PAYLOAD_LENGTH_MAX = 48 * 1024;
const SECRET_BYTES = 16;

/** `original` is the encrypted message that an edit changes. */
type Outgoing = [...Parameters<Encryptor>, original?: Envelope];

interface Session {
  recipientsAt: number;
  /** The digest of the recipients. */
  members: string;
  startedAt: number;
  messages: number;
  /** Members without a device, until they are recorded for late delivery. */
  waiting: UserId[];
}

export class Outbound {
  private readonly sessions = new Map<RoomId, Session>();
  private readonly changedAt = new Map<RoomId, number>();

  constructor(private readonly transport: Transport) {}

  /** Ends a session whose recipients were listed before the seq. */
  recipientsChanged(room: RoomId, seq: number): void {
    this.changedAt.set(room, Math.max(seq, this.changedAt.get(room) ?? 0));
  }

  /** Whether the next message needs no key distribution. */
  isReady(room: RoomId): boolean {
    const session = this.sessions.get(room);
    if (!session) return false;
    const age = Date.now() - session.startedAt;
    return (
      session.recipientsAt >= (this.changedAt.get(room) ?? 0) && session.messages < SESSION_MESSAGES_MAX && age >= 0 && age < SESSION_MS_MAX
    );
  }

  /** Returns once every recipient's inbox holds the new key. */
  async startSession(room: RoomId): Promise<void> {
    const { transport } = this;
    const { machine } = transport;
    this.sessions.delete(room);
    this.changedAt.delete(room);
    const { users, recipients_at: recipientsAt } = await this.listRecipients(room);
    await transport.refresh(users);
    await transport.establish(users, room);
    await machine.invalidateGroupSession(matrixRoom(room));
    const requests = await machine.shareRoomKey(matrixRoom(room), users.map(matrixUser), new EncryptionSettings());
    const session: Session = { recipientsAt, members: await digestOfMembers(users), startedAt: Date.now(), messages: 0, waiting: [] };
    for (const request of requests) await transport.send(request, room);
    for (const user of users) if ((await machine.getUserDevices(matrixUser(user))).keys().length === 0) session.waiting.push(user);
    this.sessions.set(room, session);
  }

  /** The room must have a session. */
  async encrypt(...[{ room, cmid }, act, original]: Outgoing): Promise<{ request: Act; recipientsAt: number }> {
    const session = this.sessions.get(room)!;
    const { recipientsAt, members } = session;
    const plain = 'post' in act ? act.post : act.edit;
    const content = outgoingContent(plain);
    const fields = 'post' in act ? { content, members, secret: randomBase64(SECRET_BYTES) } : await editFields(content, members, original);
    const envelope: Envelope = { binding: bindingOf({ room, cmid, user: this.transport.me }, plain, recipientsAt), ...fields };
    session.messages++;
    const payload = await this.transport.machine.encryptRoomEvent(matrixRoom(room), EVENT_TYPE, wellFormedJson(envelope));
    if (payload.length > PAYLOAD_LENGTH_MAX) throw new RequestError('too_long', 'the encrypted message exceeds 48 KiB');
    if (session.waiting.length > 0)
      await rememberLateKey(this.transport, session.waiting, (JSON.parse(payload) as { session_id: string }).session_id);
    session.waiting = [];
    const encrypted = { payload, recipients_at: recipientsAt };
    if ('edit' in act) return { request: { edit_encrypted: { target: act.edit.target, encrypted } }, recipientsAt };
    const { reply, thread, attachments } = act.post;
    return {
      request: { post_encrypted: { encrypted, reply, thread, files: attachments?.map(({ id, size }) => ({ id, size })) } },
      recipientsAt,
    };
  }

  private async listRecipients(room: RoomId): Promise<RoomRecipients> {
    const list = (): Promise<RoomRecipients> => this.transport.ask(`/v1/keys/rooms/${room}`);
    try {
      return await list();
    } catch (error) {
      // A server that was restored from an older backup has forgotten that the room is encrypted.
      if (!hasCode(error, 'bad_request')) throw error;
      await this.transport.ask(`/v1/rooms/${room}/encryption`, { method: 'PUT' });
      return list();
    }
  }
}
