// The plain data that the encryption API takes and returns. Types only.

import type { Attachment, Custom, Reauthentication, RoomId, UserId } from '../types';

export interface EncryptionOptions {
  /** The IndexedDB name prefix, one per user. Without it, keys stay in memory and each start is a new device. */
  storeName?: string;
  /** Where a browser fetches the library's `.wasm` file, if the bundler does not resolve it. */
  wasmUrl?: string | URL;
}

export interface RecoveryKeyOptions {
  /** From `generateRecoveryKey`. Defaults to a new one. */
  key?: string;
  /** The password and any second factor. An account without a password needs a recent sign-in instead. */
  proof?: Reauthentication;
}

export interface Content {
  text: string;
  attachments?: Attachment[];
  custom?: Custom;
}

/** `unconfirmed`: the key did not come directly from a device that the sender still has. */
export type Trust = 'verified' | 'unverified' | 'unsigned_device' | 'unconfirmed' | 'identity_changed';

/** `tampered`: replayed, moved, reattributed, or not encrypted although the room is. */
export type Failure = 'before_join' | 'before_device' | 'key_pending' | 'tampered' | 'malformed';

export type Decrypted = { content: Content; trust: Trust } | { failure: Failure };

export interface EncryptionStatus {
  device: string;
  /** Whether the user's identity has signed this device. */
  signed: boolean;
  /** `locked`: a backup exists, and this device needs its recovery key. */
  backup: 'none' | 'locked' | 'active';
  /** Room keys of this device that are not in the backup. */
  unsavedKeys: number;
}

export interface Identity {
  user: UserId;
  /** `none`: the user has not published keys yet. */
  state: 'none' | 'unverified' | 'verified' | 'changed';
  devices: { id: string; signed: boolean; fingerprint: string }[];
}

export interface EncryptionEvents {
  /** Keys arrived for these rooms: decrypt their failed messages again. */
  keys: RoomId[];
  identities: undefined;
  status: undefined;
  /** To-device messages were processed. */
  inbox: undefined;
  /** The number of keys that a restore has imported so far. */
  progress: number;
  /** Background work failed. It is retried. */
  error: unknown;
}
