// `@hubbub/sdk/viewer`: follows an open room without joining it. It imports no other package.

export type { ChatMessage } from '../chat-message';
export { RequestError } from '../codes';
export { messageOf } from '../events';
export type { Reaction } from '../marks';
export type { Event, OutgoingMessage, RoomAccess, RoomId, RoomSettings, UserId } from '../types';
export type { ViewerState } from './connection';
export type { ViewerMessage } from './messages';
export { RoomViewer, type RoomViewerEvents, type RoomViewerOptions } from './viewer';
