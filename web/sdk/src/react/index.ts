// `@hubbub/sdk/react`: hooks over a `Client` or a `RoomViewer`. They need no DOM, and connect only in effects.

export { useConnection, type ConnectionStatus } from './connection';
export type { InboxFilter } from '../inbox';
export { useInbox } from './inbox';
export type { InboxActions, InboxState } from './inbox-list';
export { useMessages, type MessageActions, type MessagesOptions } from './messages';
export { usePresence } from './presence';
export { useDisplayName, usePicture, useProfile } from './profiles';
export { HubbubProvider, useClient, type HubbubProviderProps } from './provider';
export { useRoomRights } from './rights';
export { useRoom, useRooms, useTotalUnread, useUnreadCount, type RoomSummary } from './rooms';
export { useStreams } from './streams';
export type { TimelineState } from './timeline';
export type { TimelineMessage } from './timeline-messages';
export { useTyping, type TypingState } from './typing';
export { useUnsent } from './unsent';
export { useRoomViewer, type RoomViewerState } from './viewer';
