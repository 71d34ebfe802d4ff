// Typed REST methods for rules, reports, sanctions, blocks, message requests, the audit log and engagement.

import { RequestError } from './codes';
import type { Ask } from './rest';
import type {
  AuditEntries,
  BlockedUsers,
  BulkDelete,
  BulkDeleted,
  ClientModerationRule,
  ClientPostingLimits,
  CreatedReport,
  CreateReport,
  DryRunResult,
  DryRunRules,
  EngagementSummary,
  MessageReport,
  MessageReports,
  PostingStatus,
  Profile,
  PutSanction,
  ReportCategory,
  ReportContext,
  ReportOutcome,
  RoomId,
  RoomRequest,
  RoomRequests,
  Sanction,
  Sanctions,
  ServerModerationRules,
  UserId,
} from './types';

/** `'server'` or a workspace id. Sanctions also accept the id of a channel or an open group. */
export type ModerationScope = string;
export type ModerationRule = ClientModerationRule;
export type PostingLimits = ClientPostingLimits;

/** `new ModerationApi(client.auth.ask)` */
export class ModerationApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** The recommended rules. Pass them to `saveRules` to turn them on. */
  async defaultRules(): Promise<ModerationRule[]> {
    return (await this.ask<ServerModerationRules>('/v1/moderation/default-rules')).rules;
  }

  async rules(scope: ModerationScope): Promise<ModerationRule[]> {
    return (await this.ask<ServerModerationRules>(`/v1/moderation/${scope}/rules`)).rules;
  }

  /** Adds the rules, replacing those with the same `id`, and returns them with their ids. */
  async saveRules(scope: ModerationScope, rules: ModerationRule[]): Promise<ModerationRule[]> {
    return (await this.ask<ServerModerationRules>(`/v1/moderation/${scope}/rules`, { method: 'POST', body: { rules } })).rules;
  }

  deleteRule(scope: ModerationScope, rule: string): Promise<void> {
    return this.ask(`/v1/moderation/${scope}/rules/${rule}`, { method: 'DELETE' });
  }

  /** Yields a result for each stretch of the room's history, newest first. Leave the loop to stop early. */
  dryRun(scope: ModerationScope, request: DryRunRules): AsyncGenerator<DryRunResult> {
    return this.steps(`/v1/moderation/${scope}/dry-run`, request);
  }

  report(report: CreateReport): Promise<CreatedReport> {
    return this.ask('/v1/reports', { method: 'POST', body: report });
  }

  /** Goes to the moderators of the user's tenant. Without one, or with `escalate`, it goes to the server administrators. */
  reportProfile(user: UserId, report: { category: ReportCategory; escalate?: boolean }): Promise<CreatedReport> {
    return this.ask(`/v1/users/${user}/report`, { method: 'POST', body: report });
  }

  /** The room must be one of `requests`, so report it before declining it. */
  reportRequest(room: RoomId, report: { category: ReportCategory; escalate?: boolean }): Promise<CreatedReport> {
    return this.ask(`/v1/me/requests/${room}/report`, { method: 'POST', body: report });
  }

  /** Removes the display name, status and picture. `username` also replaces the username with a random one. */
  clearProfile(scope: ModerationScope, user: UserId, options: { username?: boolean } = {}): Promise<Profile> {
    return this.ask(`/v1/moderation/${scope}/profiles/${user}/clear`, { method: 'POST', body: options });
  }

  /** A `reports` signal announces a new report. Listing the server's queue subscribes an administrator to it. */
  reports(scope: ModerationScope, query: { resolved?: boolean; cursor?: string; limit?: number } = {}): Promise<MessageReports> {
    return this.ask('/v1/reports', { query: { ...query, scope, resolved: query.resolved?.toString() } });
  }

  reportContext(report: string): Promise<ReportContext> {
    return this.ask(`/v1/reports/${report}`);
  }

  resolveReport(report: string, outcome: ReportOutcome): Promise<MessageReport> {
    return this.ask(`/v1/reports/${report}/resolve`, { method: 'POST', body: { outcome } });
  }

  async sanctions(scope: ModerationScope): Promise<Sanction[]> {
    return (await this.ask<Sanctions>(`/v1/moderation/${scope}/sanctions`)).sanctions;
  }

  sanction(scope: ModerationScope, user: UserId, sanction: PutSanction): Promise<Sanction> {
    return this.ask(`/v1/moderation/${scope}/sanctions/${user}`, { method: 'PUT', body: sanction });
  }

  liftSanction(scope: ModerationScope, user: UserId): Promise<void> {
    return this.ask(`/v1/moderation/${scope}/sanctions/${user}`, { method: 'DELETE' });
  }

  /** A `posting` signal from the system user announces a change. */
  postingStatus(room: RoomId): Promise<PostingStatus> {
    return this.ask(`/v1/rooms/${room}/posting`);
  }

  setPostingLimits(channel: RoomId, limits: PostingLimits): Promise<void> {
    return this.ask(`/v1/rooms/${channel}/posting`, { method: 'PUT', body: limits });
  }

  /** Continues until every matching message is deleted, and returns their number. */
  async bulkDelete(room: RoomId, request: BulkDelete, onProgress?: (deleted: number) => void): Promise<number> {
    let deleted = 0;
    for await (const step of this.steps<BulkDeleted>(`/v1/rooms/${room}/bulk-delete`, request)) {
      deleted += step.deleted;
      onProgress?.(deleted);
    }
    return deleted;
  }

  /** A `blocks` signal from the system user announces a change. */
  async blockedUsers(): Promise<UserId[]> {
    return (await this.ask<BlockedUsers>('/v1/me/blocks')).users;
  }

  block(user: UserId): Promise<void> {
    return this.ask(`/v1/me/blocks/${user}`, { method: 'PUT' });
  }

  unblock(user: UserId): Promise<void> {
    return this.ask(`/v1/me/blocks/${user}`, { method: 'DELETE' });
  }

  /** Pending requests and declined direct rooms, newest first. A `requests` signal from the system user announces a change. */
  async requests(): Promise<RoomRequest[]> {
    return (await this.ask<RoomRequests>('/v1/me/requests')).requests;
  }

  /** Also reopens a declined direct room. */
  acceptRequest(room: RoomId): Promise<void> {
    return this.ask(`/v1/me/requests/${room}`, { method: 'PUT' });
  }

  /** Leaves the room. A direct room stays in the room list, closed to the sender. */
  declineRequest(room: RoomId): Promise<void> {
    return this.ask(`/v1/me/requests/${room}`, { method: 'DELETE' });
  }

  auditLog(
    scope: ModerationScope,
    query: { action?: string; involving?: string; cursor?: string; limit?: number } = {},
  ): Promise<AuditEntries> {
    return this.ask(`/v1/moderation/${scope}/audit`, { query });
  }

  engagement(): Promise<EngagementSummary> {
    return this.ask('/v1/admin/engagement');
  }

  /** A long history takes more requests than the rate limit allows at once, so this waits when told to. */
  private async *steps<Step extends { before?: number }>(path: string, request: { before?: number }): AsyncGenerator<Step> {
    for (let { before } = request; ;) {
      try {
        const step = await this.ask<Step>(path, { method: 'POST', body: { ...request, before } });
        yield step;
        before = step.before;
        if (before === undefined) return;
      } catch (error) {
        if (!(error instanceof RequestError && error.code === 'rate_limited')) throw error;
        await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? 1000));
      }
    }
  }
}
