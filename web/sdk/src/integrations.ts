// Manages API keys, webhooks, bots and slash commands.

import { uuidv7 } from './ids';
import type { Ask } from './rest';
import type {
  ApiKey,
  ApiKeys,
  Bot,
  Bots,
  CreateApiKey,
  CreateBot,
  CreatedApiKey,
  CreatedIncomingWebhook,
  CreatedWebhook,
  CreateWebhook,
  Custom,
  CustomData,
  DeadLetter,
  DeadLetterPolicy,
  DeadLetters,
  IncomingWebhook,
  IncomingWebhooks,
  IssueToken,
  RemoteCommand,
  RemoteCommands,
  ReplayWebhook,
  RoomId,
  RunSlashCommand,
  SetBeforeSendHook,
  SetSlashCommand,
  SigningSecret,
  SlashCommand,
  SlashCommandResult,
  SlashCommands,
  Tokens,
  UpdateWebhook,
  UserId,
  Webhook,
  WebhookDeliveries,
  WebhookDelivery,
  Webhooks,
} from './types';

/** For administrators: `new ApiKeysApi(client.auth.ask)`. */
export class ApiKeysApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  async list(): Promise<ApiKey[]> {
    return (await this.listWithCreators()).keys;
  }

  listWithCreators(): Promise<ApiKeys> {
    return this.ask('/v1/admin/api-keys');
  }

  create(body: CreateApiKey): Promise<CreatedApiKey> {
    return this.ask('/v1/admin/api-keys', { method: 'POST', body });
  }

  revoke(id: string): Promise<void> {
    return this.ask(`/v1/admin/api-keys/${id}`, { method: 'DELETE' });
  }
}

/** For administrators, and available with an API key as `ServerClient.webhooks`. */
export class WebhooksApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  list(): Promise<Webhooks> {
    return this.ask('/v1/webhooks');
  }

  create(body: CreateWebhook): Promise<CreatedWebhook> {
    return this.ask('/v1/webhooks', { method: 'POST', body });
  }

  update(id: string, body: UpdateWebhook): Promise<Webhook> {
    return this.ask(`/v1/webhooks/${id}`, { method: 'PATCH', body });
  }

  delete(id: string): Promise<void> {
    return this.ask(`/v1/webhooks/${id}`, { method: 'DELETE' });
  }

  /** The previous secret also signs for another 24 hours. */
  rotateSecret(id: string): Promise<SigningSecret> {
    return this.ask(`/v1/webhooks/${id}/secret`, { method: 'POST' });
  }

  async deliveries(id: string): Promise<WebhookDelivery[]> {
    return (await this.ask<WebhookDeliveries>(`/v1/webhooks/${id}/deliveries`)).deliveries;
  }

  /** Resolves once the replay is scheduled. */
  replay(id: string, body: ReplayWebhook): Promise<void> {
    return this.ask(`/v1/webhooks/${id}/replay`, { method: 'POST', body });
  }

  /** Sets an event aside after `after_attempts` refusals, so that its room continues. With `{}`, retries never stop. */
  setDeadLetterPolicy(id: string, body: DeadLetterPolicy): Promise<void> {
    return this.ask(`/v1/webhooks/${id}/dead-letters/policy`, { method: 'PUT', body });
  }

  /** The events that were set aside, oldest first. */
  async deadLetters(id: string): Promise<DeadLetter[]> {
    return (await this.ask<DeadLetters>(`/v1/webhooks/${id}/dead-letters`)).dead_letters;
  }

  /** Resolves once the replay is scheduled. Each event leaves the list when the endpoint accepts it. */
  replayDeadLetters(id: string): Promise<void> {
    return this.ask(`/v1/webhooks/${id}/dead-letters/replay`, { method: 'POST' });
  }

  discardDeadLetters(id: string): Promise<void> {
    return this.ask(`/v1/webhooks/${id}/dead-letters`, { method: 'DELETE' });
  }

  setBeforeSend(body: SetBeforeSendHook): Promise<SigningSecret> {
    return this.ask('/v1/webhooks/before-send', { method: 'PUT', body });
  }

  deleteBeforeSend(): Promise<void> {
    return this.ask('/v1/webhooks/before-send', { method: 'DELETE' });
  }
}

/** For administrators, and available with an API key as `ServerClient.bots`. Every user may call `list`. */
export class BotsApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  async list(): Promise<UserId[]> {
    return (await this.ask<Bots>('/v1/bots')).bots;
  }

  create(body: CreateBot): Promise<Bot> {
    return this.ask('/v1/bots', { method: 'POST', body });
  }

  /** Disables the account, and deletes its incoming webhooks and commands. */
  delete(bot: UserId): Promise<void> {
    return this.ask(`/v1/bots/${bot}`, { method: 'DELETE' });
  }

  issueToken(bot: UserId, body: IssueToken = {}): Promise<Tokens> {
    return this.ask(`/v1/bots/${bot}/tokens`, { method: 'POST', body });
  }

  async incomingWebhooks(): Promise<IncomingWebhook[]> {
    return (await this.ask<IncomingWebhooks>('/v1/incoming-webhooks')).webhooks;
  }

  /** Adds the bot to the room if needed. */
  createIncomingWebhook(bot: UserId, room: RoomId): Promise<CreatedIncomingWebhook> {
    return this.ask('/v1/incoming-webhooks', { method: 'POST', body: { bot, room } });
  }

  deleteIncomingWebhook(id: string): Promise<void> {
    return this.ask(`/v1/incoming-webhooks/${id}`, { method: 'DELETE' });
  }

  async commands(): Promise<RemoteCommand[]> {
    return (await this.ask<RemoteCommands>('/v1/admin/commands')).commands;
  }

  setCommand(name: string, body: SetSlashCommand): Promise<SigningSecret> {
    return this.ask(`/v1/admin/commands/${encodeURIComponent(name)}`, { method: 'PUT', body });
  }

  deleteCommand(name: string): Promise<void> {
    return this.ask(`/v1/admin/commands/${encodeURIComponent(name)}`, { method: 'DELETE' });
  }
}

/** Slash commands as a user sees them: `new CommandsApi(client.auth.ask)`. */
export class CommandsApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  async list(): Promise<SlashCommand[]> {
    return (await this.ask<SlashCommands>('/v1/commands')).commands;
  }

  /** Pass the same `key` to retry: the endpoint then gets the same `webhook-id`, and a response is posted once. */
  run(room: RoomId, body: RunSlashCommand, key: string = uuidv7()): Promise<SlashCommandResult> {
    return this.ask(`/v1/rooms/${room}/commands`, { method: 'POST', body, key });
  }
}

/** Reads the custom data that your backend has set: `new CustomDataApi(client.auth.ask)`. */
export class CustomDataApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  async user(user: UserId): Promise<Custom> {
    return (await this.ask<CustomData>(`/v1/users/${user}/custom`)).custom;
  }

  async room(room: RoomId): Promise<Custom> {
    return (await this.ask<CustomData>(`/v1/rooms/${room}/custom`)).custom;
  }
}
