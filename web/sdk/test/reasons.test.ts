// The SDK acts on an error's reason, never on its message.

import { expect, test } from 'vitest';
import { problemOf } from '../src/calls/problems';
import { RequestError } from '../src/codes';

test.each([
  ['call_full', 'full'],
  ['call_needs_livekit', 'needs_livekit'],
  ['media_server_unavailable', 'media_server'],
  ['hook_rejected', undefined],
  [undefined, undefined],
])('the reason %s decides the problem of a call, whatever the message', (reason, problem) => {
  expect(problemOf(new RequestError('forbidden', 'the call is full', undefined, reason))).toBe(problem);
});
