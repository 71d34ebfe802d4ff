// The call failures that a user can act on.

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

/** Classifies an error from `LocalMedia`, `CallSession` or `CallsApi`. */
export function problemOf(error: unknown): CallProblem | undefined {
  if (error instanceof CallError) return error.problem;
  const message = error instanceof Error ? error.message : '';
  if (message.startsWith('the call is full')) return message.includes('LiveKit') ? 'needs_livekit' : 'full';
  return message.startsWith('the media server is unavailable') ? 'media_server' : undefined;
}
