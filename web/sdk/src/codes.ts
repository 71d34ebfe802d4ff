// Which errors pass by themselves, and which closes invite back.

import type { ErrorCode } from './generated/types';

// The generated tables would add a kilobyte of descriptions to every bundle. A test compares these lists with them.
const TEMPORARY: readonly string[] = ['out_of_order', 'busy', 'rate_limited', 'unavailable', 'read_only', 'draining', 'too_many_connections', 'internal'] satisfies ErrorCode[];
const PROTOCOL_VIOLATIONS = [1002, 1003, 1007, 1008, 1009];

/** Whether the same request, resent verbatim later, can succeed. A code from a higher level is final. */
export const isTemporary = (code: string): boolean => TEMPORARY.includes(code);

/** Whether a client may connect again by itself after this close code. */
export const mayReconnect = (code: number): boolean => !PROTOCOL_VIOLATIONS.includes(code) && !(code >= 4100 && code <= 4199);

export const CLOSE_PROTOCOL_ERROR = 1002;

/** The access token was refused: refresh it before giving up. */
export const CLOSE_STALE_TOKEN = 4101;

/** This device was signed out, here or elsewhere. */
export const CLOSE_REVOKED = 4102;

/** A request that failed, over either way. */
export class RequestError extends Error {
  readonly code: string;
  readonly retryAfterMs: number | undefined;
  /** Tells apart errors that share a code, such as `banned`, `timed_out` or `slow_mode`. */
  declare readonly reason: string | undefined;
  constructor(code: string, message: string, retryAfterMs?: number, reason?: string | null) {
    super(message);
    this.name = 'RequestError';
    this.code = code;
    this.retryAfterMs = retryAfterMs;
    if (reason) this.reason = reason;
  }
  get temporary(): boolean {
    return this.code === 'offline' || isTemporary(this.code);
  }
}

export const serverTooOld = (): RequestError => new RequestError('protocol_error', 'the server is too old; upgrade it to 0.6.0 or later');

/** A `RequestError` as plain data, for a store or for another page. */
export type ErrorData = Pick<RequestError, 'code' | 'message'> & Partial<Pick<RequestError, 'retryAfterMs' | 'reason'>>;

export const errorData = ({ code, message, retryAfterMs, reason }: RequestError): ErrorData =>
  ({ code, message, ...(retryAfterMs && { retryAfterMs }), ...(reason && { reason }) });

export const errorFrom = ({ code, message, retryAfterMs, reason }: ErrorData): RequestError => new RequestError(code, message, retryAfterMs, reason);
