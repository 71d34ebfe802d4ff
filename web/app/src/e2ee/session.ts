// Opens this browser's keys while a user is signed in, and deletes them once they are discarded.

import type { Client } from '@hubbub/sdk';
import type { SharedEncryption, SharedMethods, VerificationState } from '@hubbub/sdk/e2ee';
import { create } from 'zustand';
import { encryptedRooms, KEY_STORE_ITEM, KEYS_DISCARDED_ITEM, useEncryptionHooks } from '../model/encryption';
import { getApp, useApp } from '../model/state';
import { Plaintexts } from './plaintexts';

export type KeyStatus = Awaited<ReturnType<SharedMethods['status']>>;

interface SessionState {
  session?: Session;
  status?: KeyStatus;
  /** Why encryption could not start. */
  problem?: 'insecure' | 'failed';
  verification?: VerificationState | null;
  /** Rises when a user's keys change. */
  identitiesRevision: number;
  restoredKeys?: number;
  dialog?: 'recovery' | 'signOut';
}

export const useSession = create<SessionState>(() => ({ identitiesRevision: 0 }));
export const showDialog = (dialog: SessionState['dialog']): void => useSession.setState({ dialog });

const exclusively = (act: () => Promise<void>): Promise<void> => navigator.locks.request('hubbub.keys', act);
const ignore = (): void => undefined;
const hasKeys = (storeName: string): boolean =>
  localStorage.getItem(KEY_STORE_ITEM) === storeName && !localStorage.getItem(KEYS_DISCARDED_ITEM);

/** The caller holds the lock. */
async function deleteKeys(): Promise<void> {
  const storeName = localStorage.getItem(KEY_STORE_ITEM);
  if (storeName) await (await import('@hubbub/sdk/e2ee')).deleteKeyStore(storeName);
  for (const item of [KEY_STORE_ITEM, KEYS_DISCARDED_ITEM]) localStorage.removeItem(item);
}

class Session {
  readonly plaintexts: Plaintexts;
  readonly shared: Promise<SharedEncryption>;
  private readonly subscriptions: (() => void)[] = [];
  private firstSync?: Promise<void>;

  constructor(
    client: Client,
    readonly storeName: string,
  ) {
    this.shared = this.open(client);
    this.shared.catch(() => this.update({ problem: isSecureContext ? 'failed' : 'insecure' }));
    this.plaintexts = new Plaintexts(
      async (event, original) => (await this.shared).call('decrypt', event, original),
      () => useEncryptionHooks.setState({}),
      () => useSession.getState().status?.backup,
    );
    this.subscriptions.push(client.outbox.on('change', (entries) => this.plaintexts.expect(entries)));
  }

  async close(): Promise<void> {
    const shared = await this.shared.catch(ignore);
    for (const unsubscribe of this.subscriptions) unsubscribe();
    shared?.lead(false);
  }

  private async open(client: Client): Promise<SharedEncryption> {
    if (!isSecureContext) throw new Error('encryption needs HTTPS');
    const { storeName } = this;
    const sdk = await import('@hubbub/sdk/e2ee');
    const channel = new BroadcastChannel(storeName);
    const shared = new sdk.SharedEncryption({
      channel: {
        post: (message) => channel.postMessage(message),
        listen: (receive) => (channel.onmessage = ({ data }): void => receive(data)),
      },
      open: async () => {
        if (!hasKeys(storeName)) await deleteKeys();
        localStorage.setItem(KEY_STORE_ITEM, storeName);
        return sdk.Encryption.open(client, { storeName });
      },
      lock: exclusively,
    });
    this.listen(shared);
    this.subscriptions.push(
      useApp.subscribe(({ leads }) => shared.lead(leads)),
      () => (channel.onmessage = null),
    );
    shared.lead(getApp().leads);
    // Asks the browser not to evict the keys when disk space is low.
    navigator.storage.persist().catch(ignore);
    return shared;
  }

  private listen(shared: SharedEncryption): void {
    shared.on('keys', () => this.plaintexts.recheck());
    shared.on('progress', (restoredKeys) => this.update({ restoredKeys }));
    shared.on('verification', () => void shared.call('verification').then((verification) => this.update({ verification }), ignore));
    shared.on('status', () => {
      this.readStatus(shared).then(
        (status) => {
          const hasChanged = status.backup !== useSession.getState().status?.backup;
          this.update({ status, problem: undefined });
          if (hasChanged) this.plaintexts.recheck();
        },
        () => this.update({ problem: 'failed' }),
      );
    });
    shared.on('identities', () => {
      this.plaintexts.recheck();
      this.update({ identitiesRevision: useSession.getState().identitiesRevision + 1 });
    });
  }

  /** A user's first device is unsigned only until its first sync, and must not ask to be verified meanwhile. */
  private async readStatus(shared: SharedEncryption): Promise<KeyStatus> {
    const status = await shared.call('status');
    if (status.signed) return status;
    await (this.firstSync ??= shared.call('sync').catch(ignore));
    return shared.call('status');
  }

  private update(change: Partial<SessionState>): void {
    if (useSession.getState().session === this) useSession.setState(change);
  }
}

/** Calls the key store, in whichever tab it is open. */
export async function call<Name extends keyof SharedMethods>(
  method: Name,
  ...values: Parameters<SharedMethods[Name]>
): Promise<Awaited<ReturnType<SharedMethods[Name]>>> {
  const { session } = useSession.getState();
  if (!session) throw new Error('encryption has not started');
  return await (await session.shared).call(method, ...values);
}

export function startSession(client: Client): void {
  const storeName = `hubbub-keys-${getApp().me}`;
  if (useSession.getState().session?.storeName === storeName) return;
  endSession();
  if (encryptedRooms().length === 0 && !hasKeys(storeName)) return;
  const session = new Session(client, storeName);
  useSession.setState({ session });
  useEncryptionHooks.setState({ reveal: (event, edit) => session.plaintexts.reveal(event, edit), signOut: () => showDialog('signOut') });
}

export function endSession(): void {
  const { session } = useSession.getState();
  useSession.setState(useSession.getInitialState(), true);
  useEncryptionHooks.setState({}, true);
  void session?.close();
}

/** Waits until no tab has the keys open. If the page closes first, the next one deletes them. */
export async function deleteDiscardedKeys(): Promise<void> {
  const isDiscarded = (): boolean => localStorage.getItem(KEYS_DISCARDED_ITEM) !== null;
  if (isDiscarded()) await exclusively(async () => (isDiscarded() ? deleteKeys() : undefined));
}
