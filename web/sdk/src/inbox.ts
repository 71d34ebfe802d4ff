// Typed REST methods for the inbox, unread counts and history as finished messages.

import type { Client } from './client';
import type { Ask } from './rest';
import type { InboxPage, RoomId, RoomKind, Transcript, UnreadCounts } from './types';
import { watchSignal } from './watch-signal';

/** Selects the rooms of an inbox. Omitted filters match every room that is not hidden. */
export interface InboxFilter {
  /** Only rooms of this kind. */
  kind?: Exclude<RoomKind, 'workspace'>;
  /** Only the channels of this workspace. */
  workspace?: RoomId;
  /** Only archived rooms, or only the others. */
  archived?: boolean;
  /** Only rooms with unread messages. */
  unread?: boolean;
  /** Only rooms with all of these labels. */
  labels?: readonly string[];
  /** Only the rooms that the user has hidden, which are otherwise left out. */
  hidden?: boolean;
  /** Rooms per page: 50 by default, at most 200. */
  limit?: number;
}

/** Selects a page of a transcript. Without `before` and `after`, it has the newest messages. */
export interface TranscriptOptions {
  /** Returns the newest messages below this seq. */
  before?: number;
  /** Returns the oldest messages above this seq. */
  after?: number;
  /** Messages per page: 50 by default, at most 200. */
  limit?: number;
}

/** `new InboxApi(client.auth.ask)`. It needs no connection. */
export class InboxApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** A page of the user's rooms, the most recently active first. Continue until a page has no `cursor`. */
  list({ archived, unread, labels, hidden, ...rest }: InboxFilter & { cursor?: string } = {}): Promise<InboxPage> {
    const flags = { archived: archived?.toString(), unread: unread?.toString(), hidden: hidden ? 'true' : undefined };
    return this.ask('/v1/inbox', { query: { ...rest, ...flags, labels: labels?.join(',') } });
  }

  /** Hides a room on all devices until its next message. Pass the `ordinal` that the user saw, so that no newer message is hidden. */
  hide(room: RoomId, ordinal?: number): Promise<void> {
    return this.ask(`/v1/me/hidden/${room}`, { method: 'PUT', query: { ordinal } });
  }

  /** Returns a hidden room to the inbox. */
  unhide(room: RoomId): Promise<void> {
    return this.ask(`/v1/me/hidden/${room}`, { method: 'DELETE' });
  }

  /** A page of the rooms with messages above the read marker, with their unread counts. `timeline` leaves out thread replies. */
  unread({ timeline, ...paging }: { cursor?: string; limit?: number; timeline?: boolean } = {}): Promise<UnreadCounts> {
    return this.ask('/v1/me/unread', { query: { ...paging, timeline: timeline ? 'true' : undefined } });
  }

  /** A page of messages with edits, deletions, reactions and pins applied, oldest first. */
  transcript(room: RoomId, options: TranscriptOptions = {}): Promise<Transcript> {
    return this.ask(`/v1/rooms/${room}/transcript`, { query: { ...options } });
  }
}

/**
 * Reports the changes of an inbox that are no events: a room's custom data, its labels, and whether it is hidden. After each connect,
 * `room` is undefined, because any room may have changed. Returns a function that stops listening.
 */
export function watchInbox(client: Client, onChange: (room: RoomId | undefined) => void): () => void {
  const stops = [
    client.on('ready', () => onChange(undefined)),
    watchSignal(client, 'room_data', ({ room }) => onChange(room)),
    watchSignal(client, 'hidden', ({ data }) => onChange(data)),
  ];
  return () => stops.forEach((stop) => stop());
}
