// What the parts of a message need from its room. A conversation and a live chat each provide it, from a client or from a viewer.

import { createContext, useContext, type ComponentType, type ReactNode } from 'react';
import type { Drafts } from '../browser/drafts';
import type { FileCache } from '../file-cache';
import type { OutboxFiles } from '../outbox-files';
import type { TimelineMessage } from '../react/timeline-messages';
import type { Reaction } from '../reactions';
import type { ReportCategory, UserId } from '../types';
import type { AttachmentVariant } from '../viewer/rest';
import type { Blocks } from './blocks';
import type { Rights } from './rights';

/** In a live chat, a reaction has `own`, and its `users` do not name other users. */
export type DisplayedReaction = Reaction & { readonly own?: boolean };

export const isOwnReaction = (reaction: DisplayedReaction, me: UserId | null): boolean =>
  reaction.own ?? (me !== null && reaction.users.includes(me));

/** A message as the parts get it. */
export interface DisplayedMessage extends TimelineMessage {
  /** Set while a bot is still writing it. */
  readonly streaming?: boolean;
  /** The current reactions. */
  readonly reactions: readonly DisplayedReaction[];
}

export interface RoomView {
  me: UserId | null;
  rights: Rights;
  blocks: Blocks;
  drafts: Drafts;
  draftKey: string;
  /** Passes a user's display name to its child, and renders again when the name arrives. */
  WithName: ComponentType<{ user: UserId; children: (name: string) => ReactNode }>;
  react: (seq: number, emoji: string, on: boolean) => Promise<unknown>;
  edit: (seq: number, text: string) => Promise<unknown>;
  remove: (seq: number) => Promise<unknown>;
  report: (seq: number, category: ReportCategory) => Promise<unknown>;
  /** For viewers, if the room shows them its attachments. */
  attachmentUrl?: (seq: number, file: string, variant: AttachmentVariant) => Promise<string>;
  /** Called when the user opens or closes a message's actions, so that a busy list can hold still. */
  onActions?: (open: boolean) => void;
  /** Absent for viewers, to whom the server refuses all of this. */
  member?: {
    files: FileCache;
    url: (link: string) => string;
    Buttons: ComponentType<{ message: DisplayedMessage }>;
    retry: (key: string) => Promise<unknown>;
    discard: (key: string) => Promise<unknown>;
    editUnsent: (key: string, text: string) => Promise<unknown>;
    outboxFiles: OutboxFiles;
  };
}

export const RoomContext = createContext<RoomView | null>(null);

export function useRoomView(): RoomView {
  const view = useContext(RoomContext);
  if (!view) throw new Error('this part must be used inside <Conversation> or <LiveChat>');
  return view;
}
