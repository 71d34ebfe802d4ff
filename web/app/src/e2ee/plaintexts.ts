// Decrypted messages, in memory only. Room logs and the browser's cache hold ciphertext.

import { fallbackText, messageOf, type Edit, type Entry, type Event } from '@hubbub/sdk';
import type { Decrypted, EncryptionStatus, Failure } from '@hubbub/sdk/e2ee';
import type { Content } from '../model/message';
import { LATER } from '../model/overlay';
import { getApp } from '../model/state';
import { t } from '../words/features/e2ee';
import { validAttachments } from './validate';

type Decrypt = (event: Event, original?: Event) => Promise<Decrypted>;
type Result = Decrypted | { failure: 'decrypting' | 'unavailable' | 'insecure' };

interface Cached {
  result: Result;
  done: Promise<void>;
  /** New keys may change the result. */
  stale: boolean;
}

const CACHED_MAX = 100_000;
const OUTGOING_MAX = 1_000;
/** Results within this time cause one render. */
const NOTIFY_MS = 10;

const KEY_FAILURES: string[] = ['before_join', 'before_device', 'key_pending'] satisfies Failure[];

const keyOf = ({ room, seq }: Event): string => `${room}/${seq}`;
const isWarning = (trust: string): trust is 'unsigned_device' | 'identity_changed' =>
  trust === 'unsigned_device' || trust === 'identity_changed';

function setBounded<Value>(map: Map<string, Value>, key: string, value: Value, max: number): void {
  if (map.set(key, value).size > max) map.delete(map.keys().next().value!);
}

export class Plaintexts {
  private readonly cache = new Map<string, Cached>();
  private readonly outgoing = new Map<string, Result>();
  private notifying = false;

  constructor(
    private readonly decrypt: Decrypt,
    private readonly onChange: () => void,
    private readonly backup: () => EncryptionStatus['backup'] | undefined,
  ) {}

  /** The content as far as it is known now. `onChange` follows when more is known. */
  reveal(event: Event, edit: Edit | undefined): Content {
    const message = messageOf(event);
    const original = message?.encrypted ? this.lookUp(event) : unencrypted(event.room, event.seq, message ?? { text: '' });
    const edited = !edit ? original : edit.event ? this.lookUp(edit.event, event) : unencrypted(event.room, edit.seq, edit);
    // Someone who was away during an edit keeps the text that they could read.
    const isOutdated = 'content' in original && 'failure' in edited && KEY_FAILURES.includes(edited.failure);
    const latest = isOutdated ? original : edited;
    if ('failure' in latest) return { text: this.explain(latest.failure), imported: false, unreadable: true, attachments: [] };
    const attachments = ('content' in original && original.content.attachments) || [];
    return {
      text: latest.content.text || fallbackText(attachments),
      imported: !edit && message?.origin != null && !message.converted,
      attachments,
      note: latest.trust === 'unconfirmed' ? t('trust.unconfirmed') : undefined,
      warning: isWarning(latest.trust) ? t(`trust.${latest.trust}`) : isOutdated ? t('editUnreadable') : undefined,
    };
  }

  /** Like `reveal`, but waits for the decryption. */
  async read(event: Event, edit: Edit | undefined): Promise<Content> {
    this.reveal(event, edit);
    await this.cache.get(keyOf(event))?.done;
    if (edit?.event) await this.cache.get(keyOf(edit.event))?.done;
    return this.reveal(event, edit);
  }

  /** Remembers the outbox, so that a sent message stays on screen while its event is decrypted. */
  expect(entries: readonly Entry[]): void {
    for (const { cmid, act } of entries) {
      const content = 'post' in act ? act.post : 'edit' in act ? act.edit : null;
      if (content) setBounded(this.outgoing, cmid, { content, trust: 'unverified' }, OUTGOING_MAX);
    }
  }

  /** Messages with a failure or a doubtful sender are decrypted again when they are next shown. */
  recheck(): void {
    for (const cached of this.cache.values())
      cached.stale = 'failure' in cached.result || !['verified', 'unverified'].includes(cached.result.trust);
    this.notify();
  }

  /** A recovery key helps only while there is a backup that this device has not opened. */
  private explain(failure: Extract<Result, { failure: string }>['failure']): string {
    const backup = failure === 'before_device' && this.backup();
    return t(backup === 'active' ? 'failure.not_in_backup' : backup === 'none' ? 'failure.no_backup' : `failure.${failure}`);
  }

  private lookUp(event: Event, original?: Event): Result {
    const known = this.cache.get(keyOf(event));
    if (known && !known.stale) return known.result;
    const settle = (result: Result): void => {
      cached.result =
        'content' in result
          ? { ...result, content: { ...result.content, attachments: validAttachments(result.content.attachments) } }
          : result;
      this.notify();
    };
    const cached: Cached = {
      result: known?.result ?? this.outgoing.get(event.cmid) ?? { failure: 'decrypting' },
      done: this.decrypt(event, original).then(settle, () =>
        settle({ failure: globalThis.isSecureContext === false ? 'insecure' : 'unavailable' }),
      ),
      stale: false,
    };
    setBounded(this.cache, keyOf(event), cached, CACHED_MAX);
    return cached.result;
  }

  private notify(): void {
    if (this.notifying) return;
    this.notifying = true;
    setTimeout(() => {
      this.notifying = false;
      this.onChange();
    }, NOTIFY_MS);
  }
}

/** Plaintext is genuine only if it predates encryption or is still in the outbox. Anything else was made up by the server. */
function unencrypted(room: string, seq: number, content: { text: string }): Result {
  const since = getApp().rooms[room]?.state.encrypted_since ?? 0;
  return seq < since || seq >= LATER ? { content, trust: 'unverified' } : { failure: 'tampered' };
}
