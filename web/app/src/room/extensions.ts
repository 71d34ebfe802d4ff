// What a feature can add to the room views. It exports a `Feature` from its `register` file, which `features.ts` lists.

import type { Act, Auth, Client, Entry, Event, Message, OutboxStore, OutgoingMessage, RoomId, RoomState, UserId } from '@hubbub/sdk';
import type { ComponentType, ReactNode, RefObject } from 'react';
import type { IconName } from '../components/Icon';
import type { Open } from '../rooms/dialogs';
import type { Place } from './usePosition';
import type { View } from './useRoom';

export interface MessagePartProps {
  event: Event;
  message: Message;
  /** The current text, after edits. */
  text: string;
  /** The message is still in the outbox, so `event.seq` is a placeholder. */
  pending: boolean;
}

interface MessagePart {
  when: (message: Message, text: string, author: string) => boolean;
  /** Whether the text is only a fallback for clients without this part. */
  hidesText?: (message: Message, text: string) => boolean;
  Component: ComponentType<MessagePartProps>;
}

export type RenderDialog = (close: () => void) => ReactNode;

export interface MenuItemProps {
  view: View;
  event: Event;
  close: () => void;
  /** Replaces the menu with a dialog. */
  showDialog: (render: RenderDialog) => void;
}

export type MenuGroup = 'respond' | 'organise' | 'details' | 'moderate';

export interface RoomPanel {
  name: string;
  icon: IconName;
  label: () => string;
  /** `content` gets a button in the header where there is space. `settings` is only in the header's menu. */
  group: 'content' | 'settings';
  Component: ComponentType<{ view: View }>;
}

/** The places where components are drawn one after another, with their props. */
export interface SlotProps extends Record<`menu.${MenuGroup}`, MenuItemProps> {
  abovePage: object;
  /** In the banner that reports a lost connection. */
  offlineNote: object;
  headerButton: { room: RoomState };
  'roomMenu.find': { room: RoomState };
  'roomMenu.settings': { room: RoomState; close: () => void };
  /** After the room's name, in the header and the sidebar. */
  roomBadge: { room: RoomState };
  aboveMessages: { view: View; onOpen: (open: Open) => void };
  aboveComposer: { view: View };
  besideRoom: { view: View; place: Place | null; root: number | null; onClose: () => void };
  overRoom: object;
  authorBadge: { user: UserId; room: RoomId };
  messageFooter: { event: Event; deleted: boolean };
  /** Below a message that is still queued or was refused. */
  unsentFooter: { entry: Entry; event: Event };
  /** The files that a sent message waits for. */
  pendingUploads: { entry: Entry };
  /** `composer` is the draft's key. */
  composerTray: { composer: string };
  /** Shown while the draft is too long to send. `takeText` removes the excess from the field and returns it. */
  longText: { composer: string; room: RoomId; takeText: () => string };
  composerButton: {
    composer: string;
    room: RoomId;
    field: RefObject<HTMLTextAreaElement | null>;
    context: Partial<OutgoingMessage>;
    needsEmoji: boolean;
    onSent: () => void;
  };
  /** Directly after the text field, so that an entry that loads late moves no other button. */
  sendOption: SlotProps['composerButton'];
  emojiPicker: { query: string; onPick: (emoji: string) => void };
}

/** The places with default content, which a feature receives as `children` and may replace. */
export interface WrapperProps {
  composer: { room: RoomState; children: ReactNode };
  /** `of` is `users/<id>` or `rooms/<id>`. */
  picture: { of: string; className: string; children?: ReactNode };
  emojiText: { children: string };
  accessLine: { event: Event; me: UserId; children: ReactNode };
}

export interface ComposerHooks {
  useHasFiles: (composer: string) => boolean;
  sendWithFiles: (room: RoomId, message: OutgoingMessage, composer: string) => Promise<unknown>;
  useCustomEmoji: () => readonly { name: string; pack?: string }[];
}

export interface Feature {
  /** Each is drawn inside its own `Boundary`. */
  slots?: { [Name in keyof SlotProps]?: ComponentType<SlotProps[Name]> };
  /** These have no `Boundary` of their own, so they must be `optional` if they load later. */
  wrappers?: { [Name in keyof WrapperProps]?: ComponentType<WrapperProps[Name]> };
  /** Drawn below the text of a message that is not deleted. */
  messagePart?: MessagePart;
  /** Replaces the whole row of a message from the system user. */
  systemMessage?: { when: (message: Message) => boolean; Component: ComponentType<{ event: Event }> };
  panel?: RoomPanel;
  composer?: ComposerHooks;
  markAllRead?: (client: Client) => Promise<void>;
  /** Runs each time the outbox sends a request. An error refuses or delays it, as the server's would. */
  beforeSend?: (auth: Auth, act: Act) => Promise<void>;
  /** Runs when the user has removed this device from another one. */
  onDeviceRemoved?: (client: Client, outboxStore: OutboxStore) => Promise<void>;
}
