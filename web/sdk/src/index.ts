// The SDK's face: what an application imports.
export { Addresses, type Address } from './addresses';
export { Client, type ClientInit, type ClientOptions } from './client';
export type { ChatMessage, HistoryOptions, HistoryPage } from './chat-message';
export type { PositionChanges, Positions } from './delivery';
export { AudienceApi } from './audience';
export { Auth } from './auth';
export { AnswerWatcher } from './answer-watcher';
export { AssistantApi, postedAnswerOf, type PostedAnswer } from './assistant';
export { ASSISTANT_USER } from './events';
export { ClusterApi } from './cluster';
export { SecurityApi, TotpSetupApi } from './identity';
export { RequestError } from './codes';
export { LIMITS } from './generated/types';
export { Connection, type ConnectionState } from './connection';
export { FilesApi } from './files';
export { FileCache } from './file-cache';
export { canManage, canModerate, hasPeer, withEffectiveRole } from './roles';
export { watchRights } from './room-rights';
export { watchResource } from './watch-resource';
export { watchSignal } from './watch-signal';
export { FolderApi, type PutFileOptions } from './folder';
export type { UploadOptions } from './upload';
export { ManagementApi } from './management';
export { PublicApi } from './public-api';
export { isLinkJoin, PeopleApi } from './people';
export { PreviewsApi } from './previews';
export { FORWARD_TEXT, isForward } from './forward';
export { SharingApi } from './sharing';
export { RecentRooms } from './recent-rooms';
export { replaceDraft } from './replace-draft';
export { ReadBatcher } from './read-batcher';
export { threadTyping, type ThreadTyping } from './thread-typing';
export { TransferApi, type ImportedAuthor, type ImportOptions, type ImportReport } from './transfer';
export { fetchErasureReceipt, PrivacyApi } from './privacy';
export { ModerationApi, type ModerationRule, type ModerationScope, type PostingLimits } from './moderation';
export { NotificationsApi, PublicEmailApi } from './notifications';
export { ApiKeysApi, BotsApi, CommandsApi, CustomDataApi, WebhooksApi } from './integrations';
export { ServerClient, type BatchOptions, type ServerClientOptions } from './server';
export { verifyWebhook, WebhookVerificationError, type AnyWebhookPayload, type BeforeSendResponse, type WebhookPayload } from './webhook';
export type { WebhookBatchPayload } from './webhook';
export { fallbackText } from './fallback-text';
export { NIL, uuidv7 } from './ids';
export { LaterApi } from './later';
export { SectionsApi, type SidebarSection } from './sections';
export { watchList } from './watch-list';
export {
  apply,
  contiguousSeq,
  EMPTY_LOG,
  eventAt,
  lastOf,
  liveSpan,
  marksOf,
  mergePage,
  missing,
  spanAt,
  trim,
  type RoomLog,
  type Span,
} from './log';
export { isPinned, mark, NO_MARKS, targetOf, type Edit, type Marks } from './marks';
export { mergeTotals } from './reaction-log';
export { emojiKey, standing, type Reaction } from './reactions';
export { editUnsent, ownEvent } from './edit-unsent';
export { FILE_LOST, OutboxFiles } from './outbox-files';
export type { PendingUpload } from './pending-uploads';
export { FILE_UNREADABLE, UploadQueue, type EncryptedUpload, type NewUpload, type Upload } from './upload-queue';
export { canWithdraw, MemoryOutbox, Outbox, OUTBOX_MAX, withdraw, type AddOptions, type Entry, type OutboxStore } from './outbox';
export type { ConfirmIdentity } from './reauthentication';
export type { Ask, Asking } from './rest';
export { Rooms, type Room } from './rooms';
export { SharedLink, type Channel } from './shared';
export { timerTicker, type Ticker } from './ticker';
export { codeRanges, mentioned, mentionsEveryone, mentionsUser, type CodeRange } from './mentions';
export { isCustomOnly, messageOf, SYSTEM_USER } from './events';
export type { ServerRoomFilter, ServerUserFilter } from './server';
export { ext, type ActingInboxQuery, type ActingUser, type FileContent } from './server-acting';
export { withCustom } from './marks';
export { excerpt, indexAt, withoutMarks } from './span';
export { newFrom, unreadOf } from './unread';
export { trackUnread, unreadCount } from './unread-tracker';
export { InboxApi, watchInbox, type InboxFilter, type TranscriptOptions } from './inbox';
export type * from './types';
export { SearchApi, type SearchOptions, type SearchSort, type SearchType } from './search';
export { ThreadsApi, watchThreads, type ThreadListeners } from './threads';
export { DocumentsApi } from './documents/api';
