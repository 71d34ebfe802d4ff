// Keeps a device's keys in step with the server: inbox, device lists, identity, late keys and backup.

import { backoff } from '../backoff';
import type { UserId } from '../types';
import type { Backup } from './backup';
import { ensureIdentity, isSigned, withdrawVoidVerifications } from './identity';
import { receivePage } from './inbox';
import { sendLateKeys } from './late-keys';
import type { TaskQueue } from './queue';
import type { Transport } from './transport';

/** Signals are best effort, and none announces new keys in the backup. */
const POLL_MS = 60_000;

export interface SyncHooks {
  isOnline: () => boolean;
  onChange: (what: 'inbox' | 'identities' | 'status') => void;
  onError: (error: unknown) => void;
}

export class Synchronizer {
  /** Whether a pass has succeeded, so that the device is published. */
  hasRun = false;
  private readonly staleUsers = new Set<UserId>();
  private allStale = true;
  private queued?: Promise<void>;
  private timer?: ReturnType<typeof setTimeout>;
  private failures = 0;
  private requestedSecrets = false;

  constructor(
    private readonly transport: Transport,
    private readonly backup: Backup,
    private readonly queue: TaskQueue,
    private readonly hooks: SyncHooks,
  ) {}

  /** Makes the next pass fetch the keys of one user, or of all. This user's keys include the backup. */
  markStale(user?: UserId): void {
    if (user) this.staleUsers.add(user);
    else this.allStale = true;
  }

  /** Resolves after a pass that starts after this call. Concurrent callers share it. */
  run(): Promise<void> {
    return (this.queued ??= this.queue.run(async () => {
      this.queued = undefined;
      try {
        await this.pass();
        [this.hasRun, this.failures] = [true, 0];
      } catch (error) {
        [this.allStale, this.failures] = [true, this.failures + 1];
        throw error;
      } finally {
        this.stop();
        this.timer = setTimeout(() => this.poll(), this.failures > 0 ? backoff(this.failures, Math.random()) : POLL_MS);
      }
    }));
  }

  runInBackground(): void {
    if (this.hooks.isOnline()) this.run().catch((error: unknown) => this.queue.closed || this.hooks.onError(error));
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  private poll(): void {
    this.markStale(this.transport.me);
    this.runInBackground();
  }

  private async pass(): Promise<void> {
    const { transport, backup, hooks, allStale } = this;
    if (allStale) this.staleUsers.add(transport.me);
    const users = [...this.staleUsers];
    this.staleUsers.clear();
    this.allStale = false;
    if (allStale) await transport.machine.markAllTrackedUsersAsDirty();
    while (await receivePage(transport)) hooks.onChange('inbox');
    const isOwnStale = users.includes(transport.me);
    if (users.length > 0) await transport.refresh(users);
    if (isOwnStale) {
      await ensureIdentity(transport);
      await withdrawVoidVerifications(transport.machine);
      await backup.refresh();
    }
    if (users.length > 0) {
      hooks.onChange('identities');
      await sendLateKeys(transport);
    }
    if ((await backup.unlock()) || isOwnStale) await backup.download();
    await this.requestSecrets();
    await backup.upload();
    hooks.onChange('status');
  }

  /** A device that another one has signed asks it for the private keys that it still lacks. */
  private async requestSecrets(): Promise<void> {
    const { transport } = this;
    if (this.requestedSecrets || !(await isSigned(transport))) return;
    if ((await transport.machine.crossSigningStatus()).hasMaster && (await this.backup.state()) !== 'locked') return;
    this.requestedSecrets = true;
    if (await transport.machine.requestMissingSecretsIfNeeded()) await transport.flush();
  }
}
