// A live chat's unconfirmed messages. Each is saved with its cmid, so that a later page can resend it without a duplicate.

import type { Drafts } from '../browser/drafts';
import type { UserStorage } from '../browser/user-storage';
import { RequestError } from '../codes';
import { uuidv7 } from '../ids';
import type { OutgoingMessage } from '../types';
import type { RoomViewer } from '../viewer/viewer';

interface SavedPost {
  cmid: string;
  /** A seq from before the first attempt. The server searches above it for the cmid. */
  after: number;
  message: OutgoingMessage;
}

const isOffline = (error: unknown): boolean => error instanceof RequestError && error.code === 'offline';

export class PendingPosts {
  private readonly prefix: string;
  /** The keys of the posts that this page is sending. */
  private readonly sending = new Set<string>();
  private isResending = false;
  private lastAt = 0;

  /** The posts are saved through `drafts`, because other components read every value of `storage` as a draft. */
  constructor(
    private readonly viewer: RoomViewer,
    private readonly storage: UserStorage,
    private readonly drafts: Drafts,
    private readonly draftKey: string,
  ) {
    this.prefix = `${draftKey}/post/`;
  }

  /** Rejects with a refusal. If the viewer is stopped first, the message stays saved for `resend`. */
  async post(message: OutgoingMessage): Promise<void> {
    // The cmids sort in the order of writing.
    this.lastAt = Math.max(Date.now(), this.lastAt + 1);
    const cmid = uuidv7(this.lastAt);
    const key = this.prefix + cmid;
    this.drafts.set(key, JSON.stringify({ cmid, after: this.viewer.seq, message } satisfies SavedPost));
    this.sending.add(key);
    try {
      await this.viewer.post(message, { cmid });
      this.drafts.set(key, '');
    } catch (error) {
      if (isOffline(error) && this.viewer.state === 'idle') return;
      this.drafts.set(key, '');
      throw error;
    } finally {
      this.sending.delete(key);
    }
  }

  /** Sends what an earlier page left, one message at a time to keep the order. Refused text returns to the draft. */
  async resend(): Promise<void> {
    if (this.isResending) return;
    this.isResending = true;
    const { me, room } = this.viewer;
    const keys = this.storage.keys().filter((key) => key.startsWith(this.prefix) && !this.sending.has(key));
    const refused: string[] = [];
    for (const key of keys.sort()) {
      const saved = this.drafts.get(key);
      if (!saved) continue;
      if (this.viewer.me !== me || this.viewer.room !== room) break;
      const { cmid, after, message } = JSON.parse(saved) as SavedPost;
      try {
        await this.viewer.post(message, { cmid, after });
        this.drafts.set(key, '');
      } catch (error) {
        if (isOffline(error) || this.viewer.me !== me) break;
        refused.unshift(key);
      }
    }
    refused.forEach((key) => this.returnToDraft(key));
    this.isResending = false;
  }

  /** Another tab, or a sign-out, may have removed the post. */
  private returnToDraft(key: string): void {
    const saved = this.drafts.get(key);
    if (!saved) return;
    this.drafts.restore(this.draftKey, (JSON.parse(saved) as SavedPost).message.text);
    this.drafts.set(key, '');
  }
}
