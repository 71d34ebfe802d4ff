// The encrypted backup of room keys. A device uploads only under a private key that it holds, never under a key from the server.

import { BackupDecryptionKey, RoomId as MatrixRoomId } from '@matrix-org/matrix-sdk-crypto-wasm';
import { RequestError } from '../codes';
import type { CurrentKeyBackup, KeyBackup, KeyBackupPage, Reauthentication } from '../types';
import { batches, parseObject } from './json';
import { formatRecoveryKey, openSecrets, parseRecoveryKey, sealSecrets } from './recovery-key';
import type { Transport } from './transport';
import type { EncryptionStatus } from './types';

interface SessionData {
  ephemeral: string;
  mac: string;
  ciphertext: string;
}
interface SavedKey extends SessionData {
  room: string;
  session: string;
}
interface BackupBody {
  rooms: Record<string, { sessions: Record<string, { session_data: SessionData }> }>;
}

const PATH = '/v1/keys/backup';
const SECRET_NAME = 'm.megolm_backup.v1';
const ENTRY_LENGTH = 30_000;

/** The state entry with the seq of the last imported entry. */
const cursorOf = (version: number): string => `backup ${version}`;

export class Backup {
  private current?: KeyBackup | null;
  private active?: { version: number; key: BackupDecryptionKey };

  constructor(
    private readonly transport: Transport,
    private readonly installation: () => string,
  ) {}

  /** As of the last contact with the server. */
  async state(): Promise<EncryptionStatus['backup']> {
    return (await this.transport.store.get('backup')) ?? 'none';
  }

  async refresh(): Promise<void> {
    this.current = (await this.transport.ask<CurrentKeyBackup>(PATH)).backup;
    if (this.active?.version !== this.current?.version) this.active = undefined;
    await this.followRestore();
  }

  /** A restored server has a new installation ID, and has lost the latest entries or the whole backup. Every key is then saved again. */
  private async followRestore(): Promise<void> {
    const { machine, store } = this.transport;
    const installation = this.installation();
    const known = await store.get<string>('installation');
    if (!installation || known === installation) return;
    if (known && this.current) {
      await store.set(cursorOf(this.current.version), undefined);
      await machine.disableBackup();
      this.active = undefined;
    } else if (known && (await this.state()) === 'active' && (await machine.crossSigningStatus()).hasMaster) {
      // The recovery key that the user has saved stays valid.
      const key = (await machine.getBackupKeys()).decryptionKeyBase64;
      if (key) await this.create(formatRecoveryKey(key));
    }
    await store.set('installation', installation);
  }

  /** Tries the stored key, and those that the user's verified devices have sent. Returns whether that unlocked the backup. */
  async unlock(): Promise<boolean> {
    if (this.active) return false;
    const { machine, store } = this.transport;
    for (const key of [(await machine.getBackupKeys()).decryptionKeyBase64, ...(await machine.getSecretsFromInbox(SECRET_NAME))]) {
      if (!key || !this.current || !(await openSecrets(key, this.current.secrets))) continue;
      await this.activate(key, this.current.version);
      await machine.deleteSecretsFromInbox(SECRET_NAME);
      return true;
    }
    await store.set('backup', this.current ? 'locked' : 'none');
    return false;
  }

  /** Replaces the backup. A repeated call with the same key changes nothing, so it is safe after a lost response. */
  async create(recoveryKey: string, proof?: Reauthentication): Promise<void> {
    const key = parseRecoveryKey(recoveryKey);
    if (!key) throw new RequestError('bad_request', '`key` must come from `generateRecoveryKey`');
    const keys = await this.transport.machine.exportCrossSigningKeys();
    if (!keys?.masterKey || !keys.self_signing_key || !keys.userSigningKey) throw new RequestError('forbidden', 'verify this device first');
    if (!this.current || !(await openSecrets(key, this.current.secrets))) {
      await this.download();
      const secrets = await sealSecrets(key, [keys.masterKey, keys.self_signing_key, keys.userSigningKey]);
      const auth_data = JSON.stringify({ algorithm: BackupDecryptionKey.fromBase64(key).megolmV1PublicKey.algorithm });
      this.current = await this.transport.ask<KeyBackup>(PATH, { method: 'PUT', body: { auth_data, secrets, proof }, carriesProof: true });
    }
    await this.activate(key, this.current.version);
  }

  /** Gives the key to the user's other verified devices. */
  async shareKey(): Promise<void> {
    await this.transport.establish([this.transport.me]);
    await this.transport.machine.pushSecretToVerifiedDevices(SECRET_NAME);
    await this.transport.flush();
  }

  /** Unlocks the backup, and imports the private cross-signing keys. */
  async enter(recoveryKey: string): Promise<void> {
    if (!this.current) throw new RequestError('not_found', 'this account has no key backup');
    const key = parseRecoveryKey(recoveryKey);
    const secrets = key && (await openSecrets(key, this.current.secrets));
    if (!secrets) throw new RequestError('wrong_code', 'this is not the current recovery key');
    await this.transport.machine.importCrossSigningKeys(...secrets);
    await this.activate(key, this.current.version);
  }

  async upload(): Promise<void> {
    const { machine } = this.transport;
    while (this.active) {
      const request = await machine.backupRoomKeys();
      if (!request) return;
      const saved = Object.entries((JSON.parse(request.body) as BackupBody).rooms).flatMap(([room, { sessions }]) =>
        Object.entries(sessions).map(([session, { session_data }]): SavedKey => ({ room, session, ...session_data })),
      );
      for (const [index, keys] of batches(saved, ENTRY_LENGTH).entries()) {
        await this.transport.post(`${PATH}/${request.version}/entries`, { id: `${request.id}.${index}`, data: JSON.stringify({ keys }) });
      }
      await machine.markRequestAsSent(request.id, request.type, JSON.stringify({ etag: '', count: 0 }));
    }
  }

  /** Imports the entries that this device has not read yet. Returns the number of new keys. */
  async download(onProgress?: (keys: number) => void): Promise<number> {
    if (!this.active) return 0;
    const { machine, store, ask } = this.transport;
    const { version, key } = this.active;
    const cursor = cursorOf(version);
    for (let imported = 0; ;) {
      const { entries, more } = await ask<KeyBackupPage>(`${PATH}/${version}/entries`, {
        query: { after: await store.get<number>(cursor) },
      });
      if (entries.length === 0) return imported;
      const saved = entries.flatMap(({ data }) => (parseObject(data)?.keys ?? []) as SavedKey[]);
      imported += (await machine.importBackedUpRoomKeys(decryptKeys(key, saved), () => undefined, String(version))).importedCount;
      await store.set(cursor, entries.at(-1)!.seq);
      onProgress?.(imported);
      if (!more) return imported;
    }
  }

  private async activate(base64: string, version: number): Promise<void> {
    const { machine, store } = this.transport;
    const key = BackupDecryptionKey.fromBase64(base64);
    // Disabling marks every room key as not yet saved.
    if ((await machine.getBackupKeys()).backupVersion !== String(version)) await machine.disableBackup();
    await machine.saveBackupDecryptionKey(key, String(version));
    await machine.enableBackupV1(key.megolmV1PublicKey.publicKeyBase64, String(version));
    await store.set('backup', 'active');
    this.active = { version, key };
  }
}

function decryptKeys(key: BackupDecryptionKey, saved: SavedKey[]): Map<MatrixRoomId, Map<string, unknown>> {
  const rooms = new Map<string, [MatrixRoomId, Map<string, unknown>]>();
  for (const each of saved) {
    try {
      if (!rooms.has(each.room)) rooms.set(each.room, [new MatrixRoomId(each.room), new Map()]);
      rooms.get(each.room)![1].set(each.session, JSON.parse(key.decryptV1(each.ephemeral, each.mac, each.ciphertext)));
    } catch {
      // One damaged key must not prevent the restore of the others.
    }
  }
  return new Map(rooms.values());
}
