// A room's shared files with their senders, from its log or from the server's list.

import { marksOf, messageOf, type Attachment, type Event, type RoomLog, type SharedFiles, type UserId } from '@hubbub/sdk';
import { contentOf } from '../model/message';
import { timeOf } from '../model/rows';

export interface Shared {
  seq: number;
  user: UserId;
  at: number;
  attachment: Attachment;
}

export const isVideo = (attachment: Attachment): boolean => attachment.content_type.startsWith('video/');
export const isViewable = ({ content_type, width }: Attachment): boolean => /^(video|audio)\//.test(content_type) || Boolean(width);
/** A photo or a video. A voice note may have a video container. */
export const isMedia = (attachment: Attachment): boolean =>
  (isVideo(attachment) || Boolean(attachment.width)) && !attachment.sticker && !attachment.waveform?.length;
/** A scrolling screenshot, which is unreadable if it is shown whole. A phone's single screen is less tall. */
export const isTall = ({ content_type, width, height }: Attachment): boolean =>
  content_type.startsWith('image/') && Boolean(width && height && height > width * 2.5);

export const sharedBy = (event: Event, attachments: Attachment[] = []): Shared[] =>
  attachments.map((attachment) => ({ seq: event.seq, user: event.user, at: timeOf(event), attachment }));

export function sharedIn(log: RoomLog, events: readonly Event[]): Shared[] {
  return events.flatMap((event) => {
    const marks = marksOf(log, event.seq);
    return marks.deleted ? [] : sharedBy(event, contentOf(event, marks).attachments ?? messageOf(event)?.attachments);
  });
}

export const sharedOn = (page: SharedFiles | undefined): Shared[] =>
  (page?.files ?? []).map(({ seq, file }) => ({ seq, user: file.owner, at: file.created_at, attachment: file.attachment }));

/** The latest loaded events above `seq`, newest first. */
export const eventsAfter = (log: RoomLog, seq = 0): Event[] =>
  (log.spans.at(-1)?.events ?? []).filter((event) => event.seq > seq).reverse();

/** Whether a tab of the Files panel lists the file. A sticker is part of the conversation, not a shared file. */
export const isListed = (attachment: Attachment, kind: string): boolean => (kind === 'all' ? !attachment.sticker : isMedia(attachment));
