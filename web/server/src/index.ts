// `@hubbub/server`: the part of the SDK that a backend needs. Nothing that it imports may depend on another package.

export { withButtons, type Button } from '../../sdk/src/bots/buttons';
export type { AnyWebhookPayload, WebhookBatchPayload } from '../../sdk/src/webhook';
export { RequestError } from '../../sdk/src/codes';
export { messageOf, SYSTEM_USER } from '../../sdk/src/events';
export type { BotsApi, WebhooksApi } from '../../sdk/src/integrations';
export type { ModerationApi, ModerationRule, ModerationScope, PostingLimits } from '../../sdk/src/moderation';
export type { Ask, Asking } from '../../sdk/src/rest';
export {
  ServerClient,
  type BatchOptions,
  type ServerClientOptions,
  type ServerRoomFilter,
  type ServerUserFilter,
} from '../../sdk/src/server';
export { ext, type ActingInboxQuery, type ActingUser, type FileContent } from '../../sdk/src/server-acting';
export type * from '../../sdk/src/generated/types';
export type { EnsureDirectRoom, EnsureRoom } from '../../sdk/src/types';
export type { BatchMessage, EditMessage, ServerMessage, SystemMessage, UpdateMessage } from '../../sdk/src/types';
export { verifyWebhook, WebhookVerificationError, type BeforeSendResponse, type WebhookPayload } from '../../sdk/src/webhook';
