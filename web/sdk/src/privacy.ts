// Data export, account erasure and message retention.

import { ask as request, type Ask } from './rest';
import type {
  DataExport,
  ErasureReceipt,
  ErasureReceipts,
  Reauthentication,
  RetentionPolicy,
  RoomId,
  UpdateRetention,
  UserId,
} from './types';

/** `new PrivacyApi(client.auth.ask)` */
export class PrivacyApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** Poll `exportStatus` until the state is no longer `running`. */
  startExport(): Promise<DataExport> {
    return this.ask('/v1/me/export', { method: 'POST' });
  }

  exportStatus(): Promise<DataExport> {
    return this.ask('/v1/me/export');
  }

  /** Signs out every device. Follow the erasure with `fetchErasureReceipt`. */
  deleteAccount(proof: Reauthentication): Promise<ErasureReceipt> {
    return this.ask('/v1/me', { method: 'DELETE', body: proof, carriesProof: true });
  }

  /** Administrators only. */
  deleteUser(user: UserId): Promise<ErasureReceipt> {
    return this.ask(`/v1/admin/users/${user}`, { method: 'DELETE' });
  }

  /** Administrators only. */
  erasures(query: { cursor?: string; limit?: number } = {}): Promise<ErasureReceipts> {
    return this.ask('/v1/admin/erasures', { query });
  }

  retention(room: RoomId): Promise<RetentionPolicy> {
    return this.ask(`/v1/rooms/${room}/retention`);
  }

  /** `max_age_s` also deletes existing messages. 0 turns a setting off. */
  updateRetention(room: RoomId, changes: UpdateRetention): Promise<RetentionPolicy> {
    return this.ask(`/v1/rooms/${room}/retention`, { method: 'PATCH', body: changes });
  }
}

/** Needs no account. `base` is the server's URL. */
export const fetchErasureReceipt = (base: string, receipt: string): Promise<ErasureReceipt> =>
  request(base, `/v1/erasures/${encodeURIComponent(receipt)}`, null);
