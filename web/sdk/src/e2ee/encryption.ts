// One encryption device of a signed-in user. While it is open, the client encrypts posts and edits in encrypted rooms.

import { DeviceId, initAsync, OlmMachine, type OutgoingRequest } from '@matrix-org/matrix-sdk-crypto-wasm';
import type { Client, Encryptor } from '../client';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { messageOf, SYSTEM_USER } from '../events';
import { uuidv7 } from '../ids';
import { EMPTY_LOG } from '../log';
import type { Done, Event, Reauthentication, RoomId, RoomRecipients, ServerEvent, UserId } from '../types';
import { Backup } from './backup';
import { decryptEvent, joinedAfter, type Opened } from './decrypt';
import { unsealEdit } from './edits';
import { encryptedPartOf, incomingContent, type Envelope } from './envelope';
import { acceptIdentity, describeIdentity, ensureIdentity, isSigned, replaceIdentity } from './identity';
import { matrixUser, roomOf, userOf } from './ids';
import { Outbound } from './outbound';
import { TaskQueue } from './queue';
import { generateRecoveryKey } from './recovery-key';
import { deleteKeyStore, deviceStoreName, StateStore } from './store';
import { Synchronizer } from './sync';
import { SILENT, Transport } from './transport';
import type { Decrypted, EncryptionEvents, EncryptionOptions, EncryptionStatus, Failure, Identity, RecoveryKeyOptions } from './types';

const SEND_ATTEMPTS = 3;
const ignore = (): void => undefined;

export class Encryption extends Emitter<EncryptionEvents> {
  private readonly transport: Transport;
  private readonly backup: Backup;
  private readonly outbound: Outbound;
  private readonly synchronizer: Synchronizer;
  private readonly keyQueue = new TaskQueue();
  /** Apart from `keyQueue`, so that a message with a ready session does not wait for the network. */
  private readonly sendQueue = new TaskQueue();
  /** By session id: the one pass that looked for its missing key. */
  private readonly searches = new Map<string, Promise<void>>();
  private readonly subscriptions: (() => void)[];
  private closing?: Promise<void>;
  private readonly onError = (error: unknown): void => this.emit('error', error);

  /** The client must know its user. Only one instance may have a store open at a time. */
  static async open(client: Client, { storeName, wasmUrl }: EncryptionOptions = {}): Promise<Encryption> {
    const { me, encrypted } = client.rooms;
    if (!me) throw new Error("wait for the client's `ready` event before opening encryption");
    await initAsync(wasmUrl);
    const store = await StateStore.open(storeName);
    const device = await store.update<string>('device', (known) => known ?? uuidv7());
    for (const [room, since] of (await store.get<[RoomId, number][]>('rooms')) ?? []) encrypted.set(room, since);
    const machine = await OlmMachine.initialize(
      matrixUser(me),
      new DeviceId(device),
      storeName && deviceStoreName(storeName, device),
      undefined,
      SILENT,
    );
    return new Encryption(client, machine, store, storeName);
  }

  private constructor(
    private readonly client: Client,
    readonly machine: OlmMachine,
    private readonly store: StateStore,
    private readonly storeName?: string,
  ) {
    super();
    const { onError } = this;
    this.transport = new Transport(machine, store, client.auth.ask, onError);
    this.backup = new Backup(this.transport, () => client.rooms.installation);
    this.outbound = new Outbound(this.transport);
    const isOnline = (): boolean => client.connection.state === 'open';
    this.synchronizer = new Synchronizer(this.transport, this.backup, this.keyQueue, {
      isOnline,
      onError,
      onChange: (what) => this.emit(what, undefined),
    });
    machine.registerRoomKeyUpdatedCallback(async (keys) =>
      this.emit('keys', [...new Set(keys.map(({ roomId }) => roomOf(roomId.toString())))]),
    );
    machine.registerUserIdentityUpdatedCallback(async () => this.emit('identities', undefined));
    this.subscriptions = [
      client.connection.on('state', () => this.syncInBackground()),
      client.on('said', (frame) => this.onFrame(frame)),
      this.rememberEncryptedRooms(),
    ];
    client.setEncryptor((order, act) => this.submit(order, act));
    this.syncInBackground();
  }

  /** Takes a message or an `encrypted_edit`. With an edit, pass the edited message, so that their authors are compared. */
  async decrypt(event: Event, original?: Event): Promise<Decrypted> {
    const opened = await this.openEvent(event, original);
    if ('failure' in opened) return opened;
    const { envelope, trust } = opened;
    const target = encryptedPartOf(event)?.target;
    if (envelope.sealed === undefined || target === undefined) return { content: envelope.content, trust };
    const edited = await this.openEvent(original ?? (await this.fetchMessage(event.room, target)));
    if ('failure' in edited) return edited;
    const content = incomingContent(await unsealEdit(envelope.sealed, edited.envelope));
    return content ? { content, trust } : { failure: 'malformed' };
  }

  async status(): Promise<EncryptionStatus> {
    const [signed, backup, { total, backedUp }] = await Promise.all([
      isSigned(this.transport),
      this.backup.state(),
      this.machine.roomKeyCounts(),
    ]);
    return { device: this.transport.device, signed, backup, unsavedKeys: backup === 'active' ? total - backedUp : total };
  }

  /**
   * Starts a new backup, and returns its recovery key. Rejects with `forbidden` on a device that is not verified.
   * Replacing a backup invalidates the previous key, and needs the same `proof` as deleting the account.
   * To let the user save the key before it takes effect, pass one from `generateRecoveryKey`.
   */
  async createRecoveryKey({ key = generateRecoveryKey(), proof }: RecoveryKeyOptions = {}): Promise<string> {
    await this.sync();
    await this.keyQueue.run(() => this.backup.create(key, proof));
    // The backup exists now, so the user must get its key whatever else fails.
    await this.keyQueue.run(() => this.backup.shareKey()).catch(this.onError);
    await this.sync().catch(this.onError);
    return key;
  }

  /** Imports the backup and signs this device. Returns the number of new room keys. Rejects with `wrong_code` or `not_found`. */
  async restore(recoveryKey: string): Promise<number> {
    await this.sync();
    const imported = await this.keyQueue.run(async () => {
      await this.backup.enter(recoveryKey);
      await ensureIdentity(this.transport);
      return this.backup.download((keys) => this.emit('progress', keys));
    });
    await this.sync();
    return imported;
  }

  /**
   * For a user who has lost the recovery key and all verified devices. It deletes the backup, and other users are warned.
   * It needs the same `proof` as deleting the account.
   */
  async resetIdentity(proof?: Reauthentication): Promise<void> {
    await this.sync();
    await this.keyQueue.run(() => replaceIdentity(this.transport, proof));
    await this.sync();
  }

  async identity(user: UserId): Promise<Identity> {
    return (await this.describe([user]))[0]!;
  }

  /** The identities of an encrypted room's members. */
  async identities(room: RoomId): Promise<Identity[]> {
    return this.describe((await this.transport.ask<RoomRecipients>(`/v1/keys/rooms/${room}`)).users);
  }

  /** Clears the `changed` state. */
  async acceptIdentity(user: UserId): Promise<void> {
    await this.keyQueue.run(() => acceptIdentity(this.machine, user));
    this.emit('identities', undefined);
  }

  /** Fetches and uploads everything that is pending. It also runs by itself. */
  sync(): Promise<void> {
    this.synchronizer.markStale();
    return this.synchronizer.run();
  }

  refreshUsers(users: UserId[]): Promise<void> {
    for (const user of users) this.synchronizer.markStale(user);
    return this.synchronizer.run();
  }

  /** Sends a request that `machine` returned. */
  send(request: OutgoingRequest): Promise<void> {
    return this.transport.send(request);
  }

  close(): Promise<void> {
    return (this.closing ??= this.release());
  }

  /** Saves pending keys to the backup, removes the device and deletes its local keys. Offline, it only deletes them. */
  async signOut(): Promise<void> {
    await this.sync().catch(ignore);
    await this.close();
    await this.transport.ask(this.transport.devicePath, { method: 'DELETE' }).catch(ignore);
    if (this.storeName) await deleteKeyStore(this.storeName);
  }

  private async release(): Promise<void> {
    for (const unsubscribe of this.subscriptions) unsubscribe();
    this.client.setEncryptor(null);
    await Promise.all([this.sendQueue.close(), this.keyQueue.close()]);
    this.synchronizer.stop();
    this.machine.close();
    this.store.close();
  }

  private async openEvent(event: Event, original?: Event): Promise<Opened> {
    const attempt = (): ReturnType<typeof decryptEvent> =>
      decryptEvent(this.transport, event, this.client.rooms.encrypted.get(event.room) ?? Infinity, original);
    const first = await attempt();
    if (!('missingSession' in first)) return first;
    // A key is in the inbox before its message is in the room, so one pass finds it.
    if (!this.searches.has(first.missingSession)) {
      this.synchronizer.markStale(this.transport.me);
      this.searches.set(first.missingSession, this.synchronizer.run().catch(ignore));
    }
    await this.searches.get(first.missingSession);
    const second = await attempt();
    return 'missingSession' in second ? { failure: await this.whyMissing(event) } : second;
  }

  private async fetchMessage(room: RoomId, seq: number): Promise<Event> {
    const [event] = (await this.client.connection.history({ room, after: seq - 1, limit: 1, totals: true })).events;
    if (event?.seq !== seq || !messageOf(event)) throw new RequestError('not_found', 'the edited message does not exist');
    return event;
  }

  /** `undefined` for a message from before encryption, which every member can read. */
  private async envelopeOf(room: RoomId, seq: number): Promise<Envelope | undefined> {
    const event = await this.fetchMessage(room, seq);
    const opened = await this.openEvent(event);
    if ('failure' in opened) throw new RequestError('forbidden', 'this device cannot read the message, so it cannot edit it');
    return encryptedPartOf(event) && opened.envelope;
  }

  private async submit(...[order, act]: Parameters<Encryptor>): Promise<Done> {
    for (let attempt = 1; ; attempt++) {
      const { request, recipientsAt } = await this.sendQueue.run(() => this.encrypt(order, act));
      try {
        return await this.client.connection.ordered(order, request);
      } catch (error) {
        const reason = error instanceof RequestError ? error.reason : undefined;
        if (reason !== 'recipients_changed' && reason !== 'recipients_ahead') throw error;
        this.outbound.recipientsChanged(order.room, recipientsAt + 1);
        if (attempt === SEND_ATTEMPTS) throw error;
      }
    }
  }

  private async encrypt(...[order, act]: Parameters<Encryptor>): ReturnType<Outbound['encrypt']> {
    const original = 'edit' in act ? await this.envelopeOf(order.room, act.edit.target) : undefined;
    if (this.outbound.isReady(order.room)) return this.outbound.encrypt(order, act, original);
    if (!this.synchronizer.hasRun) await this.synchronizer.run();
    const encrypted = await this.keyQueue.run(async () => {
      // The recipients can change again while the key is being shared.
      for (let attempt = 0; !this.outbound.isReady(order.room); attempt++) {
        if (attempt === SEND_ATTEMPTS) throw new RequestError('busy', "the room's members or devices keep changing; retry later");
        await this.outbound.startSession(order.room);
      }
      return this.outbound.encrypt(order, act, original);
    });
    // Saves the new key to the backup.
    this.synchronizer.runInBackground();
    return encrypted;
  }

  private onFrame(frame: ServerEvent): void {
    if ('gap' in frame || 'behind' in frame) this.syncInBackground();
    else if ('event' in frame) this.onEvent(frame.event);
    else if ('signal' in frame && frame.signal.user === SYSTEM_USER && frame.signal.kind === 'keys') {
      if (frame.signal.data === '') this.syncInBackground(this.transport.me);
      else if (frame.signal.data === this.transport.device) this.synchronizer.runInBackground();
    }
  }

  private onEvent({ room, seq, body }: Event): void {
    if (typeof body === 'string' || !this.client.rooms.encrypted.has(room)) return;
    const user = 'member' in body ? body.member.user : 'devices_changed' in body ? body.devices_changed.user : undefined;
    if (!user) return;
    this.outbound.recipientsChanged(room, seq);
    this.syncInBackground(user);
  }

  private syncInBackground(user?: UserId): void {
    this.synchronizer.markStale(user);
    this.synchronizer.runInBackground();
  }

  /** A restarted client must not believe a server that lists these rooms as unencrypted. */
  private rememberEncryptedRooms(): () => void {
    const { rooms } = this.client;
    let saved = 0;
    const save = (): void => {
      if (saved < rooms.encrypted.size) this.store.set('rooms', [...rooms.encrypted]).catch(this.onError);
      saved = rooms.encrypted.size;
    };
    save();
    return rooms.on('change', save);
  }

  private async describe(users: UserId[]): Promise<Identity[]> {
    const tracked = new Set(Array.from(await this.machine.trackedUsers(), (id) => userOf(id.toString())));
    const unknown = users.filter((user) => !tracked.has(user));
    if (unknown.length > 0) await this.refreshUsers(unknown);
    return Promise.all(users.map((user) => describeIdentity(this.machine, user)));
  }

  private async whyMissing({ room, seq, at }: Event): Promise<Failure> {
    if (joinedAfter(this.client.rooms.all.get(room)?.log ?? EMPTY_LOG, this.transport.me, seq)) return 'before_join';
    // Senders hold earlier keys for a user's first device.
    return at < this.machine.deviceCreationTimeMs && !(await this.store.get('first')) ? 'before_device' : 'key_pending';
  }
}
