// `@hubbub/sdk/ui`: React components for the DOM. Their style sheet is `@hubbub/sdk/ui.css`.

export { Attachment, type AttachmentProps } from './attachment';
export { Avatar, type AvatarProps } from './avatar';
export { formatBytes } from './bytes';
export { Composer, type ComposerProps } from './composer';
export { Conversation, type ConversationProps } from './conversation';
export { FloatingReactions, type FloatingReactionsProps } from './floating-reactions';
export { Header, type HeaderProps } from './header';
export { Inbox, type InboxProps, type InboxView } from './inbox';
export { InboxItem, type InboxItemProps } from './inbox-item';
export { DEFAULT_LABELS, type Labels } from './labels';
export { LiveChat, type LiveChatProps } from './live-chat';
export { renderMarkdown, type MarkdownOptions } from './markdown';
export { Message, type MessageProps } from './message';
export { Pins, type PinsProps } from './pins';
export { Reactions } from './reactions';
export type { Right } from './rights';
export type { DisplayedMessage, DisplayedReaction } from './room';
export type { CommonProps, Parts } from './root';
export { Text, type TextProps } from './text';
export { useDraft } from './use-draft';
export { useSeen } from './use-seen';
