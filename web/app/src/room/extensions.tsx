// Where features add to a message, its menu and the room's side panels. Components may be lazy.

import { ASSISTANT_USER, type Event, type Message } from '@hubbub/sdk';
import { lazy, type ComponentType, type ReactNode } from 'react';
import type { IconName } from '../components/Icon';
import { RoomNotifications, WhyMenuItem } from '../notify/lazy';
import { Attachments, FilesPanel } from '../files/slots';
import { isFallbackText } from '../files/store';
import { say } from '../words';
import { BotBadge } from '../integrations/BotBadge';
import type { View } from './useRoom';
import { ReplyMenuItem, SaveMenuItem } from '../threads/lazy';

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

interface RoomPanel {
  name: string;
  icon: IconName;
  label: () => string;
  Component: ComponentType<{ view: View }>;
}

/** Drawn below the text of a message that is not deleted. */
export const MESSAGE_PARTS: MessagePart[] = [
  { when: (_, __, author) => author === ASSISTANT_USER, hidesText: () => true, Component: lazy(() => import('../assistant/PostedAnswer')) },
  {
    when: ({ custom }) => Boolean(custom?.['hubbub:buttons'] ?? custom?.['hubbub:stream']),
    Component: lazy(() => import('../bots/BotMessage')),
  },
  { when: (message) => Boolean(message.attachments?.length), hidesText: isFallbackText, Component: Attachments },
  {
    when: (message, text, author) => author !== ASSISTANT_USER && !message.origin && /https?:\/\//i.test(text),
    Component: lazy(() => import('../previews/LinkPreviews')),
  },
];

/** Drawn after the author's name. */
export const AUTHOR_BADGES: ComponentType<{ user: string }>[] = [BotBadge];

export type MenuGroup = 'respond' | 'organise' | 'details' | 'moderate';

/** Added to the menu of a message that is not deleted. */
export const MENU_ITEMS: Record<MenuGroup, ComponentType<MenuItemProps>[]> = {
  respond: [ReplyMenuItem],
  organise: [SaveMenuItem],
  details: [WhyMenuItem],
  moderate: [lazy(() => import('../moderation/MessageMenu'))],
};

/** Each gets a button in the room's header. */
export const ROOM_PANELS: RoomPanel[] = [
  { name: 'notifications', icon: 'bell', label: () => say('notify.title'), Component: RoomNotifications },
  { name: 'files', icon: 'file', label: () => say('files'), Component: FilesPanel },
  { name: 'documents', icon: 'document', label: () => say('documents'), Component: lazy(() => import('../documents/DocumentsPanel')) },
];
