// The call failures that a user can act on.

import { RequestError } from '../codes';
import type { ForbiddenReason } from '../types';

export type CallProblem =
  | 'insecure_origin'
  | 'permission_denied'
  | 'no_camera'
  | 'no_microphone'
  | 'device_busy'
  | 'screen_denied'
  | 'ice_failed'
  | 'media_server'
  | 'needs_livekit'
  | 'full';

export class CallError extends Error {
  readonly problem: CallProblem;

  constructor(problem: CallProblem, cause?: unknown) {
    super(problem, { cause });
    this.name = 'CallError';
    this.problem = problem;
  }
}

const PROBLEMS: Partial<Record<ForbiddenReason, CallProblem>> = {
  call_full: 'full',
  call_needs_livekit: 'needs_livekit',
  media_server_unavailable: 'media_server',
};

/** Classifies an error from `LocalMedia`, `CallSession` or `CallsApi`. */
export function problemOf(error: unknown): CallProblem | undefined {
  if (error instanceof CallError) return error.problem;
  return error instanceof RequestError ? PROBLEMS[error.reason as ForbiddenReason] : undefined;
}
