// Typed REST methods for push subscriptions, notification preferences, the activity inbox and e-mail.

import { ask as request, type Ask } from './rest';
import type {
  ActivityKind,
  ActivityPage,
  Alert,
  CreatePushSubscription,
  EmailStatus,
  NotifyCapabilities,
  NotifyExplanation,
  NotifyLevel,
  NotifyPreferences,
  PushSubscriptionInfo,
  PushSubscriptions,
  PushTestResult,
  Reauthentication,
  RequestAlert,
  RoomId,
  UpdateNotifyPreferences,
  UpdateRoomPreference,
  UserId,
} from './types';

/** `new NotificationsApi(client.auth.ask)`. The signals `notify.preferences` and `notify.activity` announce changes. */
export class NotificationsApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  capabilities(): Promise<NotifyCapabilities> {
    return this.ask('/v1/notifications/capabilities');
  }

  subscriptions(): Promise<PushSubscriptions> {
    return this.ask('/v1/push/subscriptions');
  }

  /** Takes a browser's `PushSubscription` as it is. Call it again when a mobile token changes. */
  subscribe(
    body: (Omit<CreatePushSubscription, 'expirationTime'> & { expirationTime?: number | null }) | { toJSON(): unknown },
  ): Promise<PushSubscriptionInfo> {
    return this.ask('/v1/push/subscriptions', { method: 'POST', body });
  }

  unsubscribe(id: string): Promise<void> {
    return this.ask(`/v1/push/subscriptions/${encodeURIComponent(id)}`, { method: 'DELETE' });
  }

  test(): Promise<PushTestResult> {
    return this.ask('/v1/push/test', { method: 'POST' });
  }

  /** `true` holds back pushes for 90 seconds. Repeat it every minute while the app is in use. */
  reportAttention(active: boolean): Promise<void> {
    return this.ask('/v1/push/attention', { method: 'PUT', body: { active }, keepalive: true });
  }

  preferences(): Promise<NotifyPreferences> {
    return this.ask('/v1/notifications/preferences');
  }

  updatePreferences(body: UpdateNotifyPreferences): Promise<NotifyPreferences> {
    return this.ask('/v1/notifications/preferences', { method: 'PATCH', body });
  }

  updateRoom(room: RoomId, body: UpdateRoomPreference): Promise<NotifyPreferences> {
    return this.ask(`/v1/notifications/rooms/${room}`, { method: 'PATCH', body });
  }

  setThreadLevel(room: RoomId, root: number, level: NotifyLevel): Promise<NotifyPreferences> {
    return this.ask(`/v1/notifications/rooms/${room}/threads/${root}`, { method: 'PUT', body: { level } });
  }

  /** Whether an open page should announce a new message, a ringing call or a due reminder. */
  alert(room: RoomId, body: RequestAlert): Promise<Alert> {
    return this.ask(`/v1/notifications/rooms/${room}/alerts`, { method: 'POST', body });
  }

  /** Only a server administrator can pass another `user`. */
  explain(room: RoomId, seq: number, user?: UserId): Promise<NotifyExplanation> {
    return this.ask(`/v1/notifications/rooms/${room}/messages/${seq}`, { query: { user } });
  }

  activity(query: { kind?: ActivityKind; unread?: boolean; cursor?: string; limit?: number } = {}): Promise<ActivityPage> {
    return this.ask('/v1/activity', { query: { ...query, unread: query.unread?.toString() } });
  }

  markActivityRead(until: number): Promise<void> {
    return this.ask('/v1/activity/read', { method: 'PUT', body: { until } });
  }

  email(): Promise<EmailStatus> {
    return this.ask('/v1/email');
  }

  /** Sends a verification link. */
  setEmail(address: string, proof: Reauthentication): Promise<EmailStatus> {
    return this.ask('/v1/email', { method: 'PUT', body: { address, proof }, carriesProof: true });
  }

  removeEmail(): Promise<void> {
    return this.ask('/v1/email', { method: 'DELETE' });
  }

  emailInvitation(code: string, address: string): Promise<void> {
    return this.ask('/v1/email/invitations', { method: 'POST', body: { code, address } });
  }
}

/** The e-mail routes that need no account: `new PublicEmailApi('https://chat.example.org')`. */
export class PublicEmailApi {
  private readonly base: string;

  constructor(base: string) {
    this.base = base;
  }

  async isEnabled(): Promise<boolean> {
    return (await request<NotifyCapabilities>(this.base, '/v1/notifications/capabilities', null)).email;
  }

  verify(code: string): Promise<void> {
    return request(this.base, '/v1/email/verify', null, { method: 'POST', body: { code } });
  }

  unsubscribe(code: string): Promise<void> {
    return request(this.base, '/v1/email/unsubscribe', null, { method: 'POST', query: { code } });
  }

  /** `account` is a username or an address. Resolves whether or not it exists. */
  requestPasswordReset(account: string): Promise<void> {
    return request(this.base, '/v1/email/password-reset', null, { method: 'POST', body: { account } });
  }
}
