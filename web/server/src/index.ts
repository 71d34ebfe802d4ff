// `@hubbub/server`: the part of the SDK that a backend needs. Nothing that it imports may depend on another package.

export { RequestError } from '../../sdk/src/codes';
export { messageOf, SYSTEM_USER } from '../../sdk/src/events';
export type { BotsApi, WebhooksApi } from '../../sdk/src/integrations';
export type { ModerationApi, ModerationRule, ModerationScope, PostingLimits } from '../../sdk/src/moderation';
export type { Ask, Asking } from '../../sdk/src/rest';
export { ServerClient, type ServerClientOptions } from '../../sdk/src/server';
export type * from '../../sdk/src/generated/types';
export { verifyWebhook, WebhookVerificationError, type BeforeSendResponse, type WebhookPayload } from '../../sdk/src/webhook';
