// The files that the viewer steps through. They stay out of the browser's history, because encrypted ones carry their keys.

import { EMPTY_LOG, type Attachment, type Client, type FilesApi, type RoomId } from '@hubbub/sdk';
import { create } from 'zustand';
import { isEncrypted } from '../model/encryption';
import { openLayer } from '../model/layers';
import { getApp } from '../model/state';
import type { MessagePartProps } from '../room/extensions';
import { listShared } from './listShared';
import { isMedia, isViewable, sharedBy, sharedIn, sharedOn, type Shared } from './shared';

interface Cursor {
  room: RoomId;
  before: number;
}

/** `earlier` is set while the server may have files before the first item. */
export const useViewer = create<{ items: Shared[]; earlier?: Cursor }>(() => ({ items: [] }));

export const show = ({ id }: Attachment): void => openLayer('viewer', 'file', id);
export const setItems = (items: Shared[], earlier?: Cursor): void =>
  useViewer.setState({ items: [...new Map(items.map((item) => [item.attachment.id, item])).values()], earlier });

const isOffered = ({ user, attachment }: Shared): boolean => isMedia(attachment) && !getApp().blocked.has(user);
const bySeq = (a: Shared, b: Shared): number => a.seq - b.seq;

export function openViewer(items: Shared[], first: Attachment, earlier?: Cursor): void {
  setItems(
    items.filter(({ attachment }) => attachment === first || isViewable(attachment)),
    earlier,
  );
  show(first);
}

/** Opens a message's file among the room's photos and videos, oldest first. */
export function openInRoom({ event, message, pending }: MessagePartProps, first: Attachment): void {
  const own = sharedBy(event, message.attachments);
  if (pending || !isMedia(first)) return openViewer(own, first);
  const { room, seq } = event;
  const log = getApp().rooms[room]?.log ?? EMPTY_LOG;
  const encrypted = isEncrypted(room);
  // The server's list has no gaps, but it cannot describe encrypted files.
  const loaded = log.spans.flatMap((span) => span.events).filter((other) => (encrypted ? other.seq !== seq : other.seq > seq));
  openViewer([...own, ...sharedIn(log, loaded).filter(isOffered)].sort(bySeq), first, encrypted ? undefined : { room, before: seq });
}

export async function loadEarlier(client: Client, api: FilesApi, cursor: Cursor): Promise<void> {
  const page = await listShared(client, api, cursor.room, cursor.before);
  const { items, earlier } = useViewer.getState();
  if (earlier !== cursor) return;
  const known = new Set(items.map(({ attachment }) => attachment.id));
  const found = sharedOn(page).filter((item) => isOffered(item) && !known.has(item.attachment.id));
  setItems([...found.sort(bySeq), ...items], page.before ? { ...cursor, before: page.before } : undefined);
}
