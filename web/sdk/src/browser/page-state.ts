// What the provider keeps for a client on a web page: its unsent text, and whether its user is reading.

import type { Client } from '../client';
import { OutboxFiles } from '../outbox-files';
import { Drafts, editKey } from './drafts';
import { BrowserOutbox } from './outbox-store';
import { UserStorage } from './user-storage';

const UPLOADS_CHANGED = 'uploads/changed';

export class PageState {
  private readonly storage: UserStorage;
  readonly drafts: Drafts;
  readonly files: OutboxFiles;
  /** The lists whose messages are being marked as read. */
  readonly seenLists = new Set<object>();
  private isPersistent = false;

  constructor(private readonly client: Client) {
    this.storage = new UserStorage(undefined, client.auth.server);
    this.drafts = new Drafts(this.storage, client);
    this.files = new OutboxFiles(client);
    let author = client.rooms.me;
    client.on('ready', ({ user }) => {
      // Without persistence the storage is never opened, so it does not notice another user.
      if (!this.isPersistent && author && author !== user) for (const key of this.storage.keys()) this.storage.set(key, undefined);
      author = user;
    });
  }

  /** Keeps unsent text in the browser from now on. It follows other tabs until the returned function is called. */
  persist(): () => void {
    if (!this.isPersistent) this.attach();
    this.isPersistent = true;
    return this.storage.watch();
  }

  private attach(): void {
    const { client, storage, drafts } = this;
    const attachedAt = Date.now();
    const store = new BrowserOutbox(storage);
    if (client.connection.state === 'open') storage.open(client.rooms.me);
    const ownsOutbox = client.defaultOutbox !== undefined;
    if (ownsOutbox) Object.assign(client.defaultOutbox, { store, isShared: true });
    if (ownsOutbox) for (const entry of client.outbox.entries) if (entry.state !== 'acked') void store.put(entry);
    if (ownsOutbox && storage.user) void client.outbox.reload();
    drafts.resume();
    client.on('ready', ({ user }) => {
      // A reconnect is no sign-in, and must not undo a sign-out in another tab.
      if (storage.user === user) return;
      if (ownsOutbox && storage.user) client.outbox.clear();
      storage.open(user);
      drafts.resume();
    });
    client.auth.onSignOut = () => {
      storage.erase();
      if (ownsOutbox) client.outbox.clear();
    };
    // Other tabs are told of a short-lived item.
    const tellTabs = (key: string): void => {
      storage.set(key, '');
      storage.set(key, undefined);
    };
    const hasUploads = (): boolean => client.outbox.entries.some(({ uploads }) => uploads);
    // They would take an entry that has left the store for sent.
    client.outbox.on('withdrawn', tellTabs);
    // Only one tab uploads an entry's files, but any can show its failure and retry it.
    store.on('written', () => hasUploads() && tellTabs(UPLOADS_CHANGED));
    storage.on('changedElsewhere', (key) =>
      key === UPLOADS_CHANGED ? hasUploads() && void client.outbox.reload() : client.outbox.seen(key),
    );
    client.outbox.on('failed', ({ cmid, room, act, at }) => {
      if (!ownsOutbox || at >= attachedAt || 'post' in act) return;
      // The action that would handle this refusal ended with an earlier page.
      if ('edit' in act) drafts.set(editKey(room, act.edit.target), act.edit.text);
      void client.outbox.discard(cmid);
    });
  }
}
