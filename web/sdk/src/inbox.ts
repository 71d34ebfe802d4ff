// Typed REST methods for the inbox, unread counts and history as finished messages.

import type { Ask } from './rest';
import type { InboxPage, RoomId, RoomKind, Transcript, UnreadCounts } from './types';

/** Selects the rooms of an inbox. Omitted filters match every room. */
export interface InboxFilter {
  /** Only rooms of this kind. */
  kind?: Exclude<RoomKind, 'workspace'>;
  /** Only the channels of this workspace. */
  workspace?: RoomId;
  /** Only archived rooms, or only the others. */
  archived?: boolean;
  /** Only rooms with unread messages. */
  unread?: boolean;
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
  list({ archived, unread, ...rest }: InboxFilter & { cursor?: string } = {}): Promise<InboxPage> {
    return this.ask('/v1/inbox', { query: { ...rest, archived: archived?.toString(), unread: unread?.toString() } });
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
