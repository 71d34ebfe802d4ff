// Fetches a page of a room's files. The server's list does not say which are stickers, so their messages are asked.

import { eventAt, messageOf, type Client, type FilesApi, type RoomId, type SharedFiles } from '@hubbub/sdk';

type SharedFile = SharedFiles['files'][number];

/** The server scales custom stickers to this size, and the built-in ones have it. */
const STICKER_PIXELS_MAX = 320;

/** A sticker is a small image, and the only file of its message. */
function mayBeSticker({ seq, file: { attachment } }: SharedFile, all: readonly SharedFile[]): boolean {
  const side = Math.max(attachment.width ?? Infinity, attachment.height ?? Infinity);
  return side <= STICKER_PIXELS_MAX && all.filter((other) => other.seq === seq).length === 1;
}

async function isSticker(client: Client, room: RoomId, seq: number): Promise<boolean> {
  const log = client.rooms.all.get(room)?.log;
  const event = (log && eventAt(log, seq)) ?? (await client.connection.history({ room, after: seq - 1, limit: 1, totals: true })).events[0];
  return Boolean(event && messageOf(event)?.attachments?.[0]?.sticker);
}

/** Leaves out stickers. A file whose message cannot be loaded is listed. */
export async function listShared(client: Client, api: FilesApi, room: RoomId, before: number | undefined): Promise<SharedFiles> {
  const page = await api.list(room, { before });
  const files: SharedFile[] = [];
  for (const file of page.files) {
    if (!mayBeSticker(file, page.files) || !(await isSticker(client, room, file.seq).catch(() => false))) files.push(file);
  }
  return { ...page, files };
}
