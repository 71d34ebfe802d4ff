// Release 0.6.0 kept a message outside the outbox until its files were uploaded. This moves such messages in. Their files are already in place.

import type { Attachment, Entry, Outbox, OutgoingMessage, RoomId, UserId } from '@hubbub/sdk';
import { legacyUploads } from '../model/unsent';

interface LegacyMessage {
  room: RoomId;
  message: OutgoingMessage;
  files: { index: number; name: string; details?: Partial<Attachment> }[];
  /** The room's head before the first attempt to post the message. */
  after?: number;
}

export function readLegacyMessage(cmid: string): LegacyMessage | undefined {
  const json = legacyUploads.get(cmid);
  return json ? (JSON.parse(json) as LegacyMessage) : undefined;
}

export function migrateUploads(outbox: Outbox, user: UserId): void {
  legacyUploads.open(user);
  // The cmids rise with time. A tab that still runs 0.6.0 holds the lock of each message that it is sending.
  let previous: Promise<unknown> = Promise.resolve();
  for (const cmid of legacyUploads.keys().sort()) {
    const move = (): Promise<void> => migrate(outbox, cmid);
    previous = previous.then(() => navigator.locks?.request(`hubbub.upload.${cmid}`, move) ?? move()).catch(() => undefined);
  }
}

async function migrate(outbox: Outbox, cmid: string): Promise<void> {
  const contents = await outbox.store.loadFiles?.(cmid);
  const legacy = readLegacyMessage(cmid);
  if (!legacy) return;
  const { room, message, files, after = null } = legacy;
  const uploads = files.map(({ index, name, details }) => ({ index, name, details, size: contents?.[index]?.size ?? 0 }));
  await outbox.add(room, { post: message }, { cmid, after, uploads });
  legacyUploads.set(cmid, undefined);
}

/** A repeat has uploaded its files again, under new IDs. If the server has the first attempt, it therefore reports a conflict. */
const isRefusedRepeat = ({ act, error }: Entry): boolean =>
  error?.code === 'id_conflict' && 'post' in act && act.post.attachments !== undefined;

/** The refusal can also come before this is called, or be stored by an earlier page. */
export function dropRefusedRepeats(outbox: Outbox): void {
  const drop = (): void => outbox.entries.filter(isRefusedRepeat).forEach(({ cmid }) => void outbox.withdraw(cmid));
  outbox.on('failed', drop);
  void outbox.reload().then(drop);
}
