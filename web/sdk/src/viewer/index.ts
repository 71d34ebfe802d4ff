// `@hubbub/sdk/viewer`: follows an open room without joining it. It imports no other package.

export type { ChatMessage } from '../chat-message';
export { RequestError } from '../codes';
export { messageOf } from '../events';
export type { Reaction } from '../reactions';
export type { Event, OutgoingMessage, ReportCategory, RoomAccess, RoomId, RoomSettings, UserId, ViewerOptions } from '../types';
export type { ViewerState } from './connection';
export type { FloatingCounts } from './floating';
export type { ViewerMessage } from './messages';
export type { AttachmentVariant } from './rest';
export type { ViewerReaction } from './totals';
export { RoomViewer, type RoomViewerEvents, type RoomViewerOptions } from './viewer';
