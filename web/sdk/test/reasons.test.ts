// The SDK acts on an error's reason, and recognises the message only of a server that sends none.

import { expect, test } from 'vitest';
import { problemOf } from '../src/calls/problems';
import { RequestError } from '../src/codes';
import { reasonOf } from '../src/compat';

test.each([
  ['call_full', 'full'],
  ['call_needs_livekit', 'needs_livekit'],
  ['media_server_unavailable', 'media_server'],
  ['hook_rejected', undefined],
])('the reason %s decides the problem of a call, whatever the message', (reason, problem) => {
  expect(problemOf(new RequestError('forbidden', 'the call is full', undefined, reason))).toBe(problem);
});

test.each([
  ['not_found', 'the call has ended', 'call_ended'],
  ['forbidden', 'the call is full: for more than 200 participants, use a stream', 'call_full'],
  ['forbidden', 'the call is full: for more than 4 participants, an administrator must configure LiveKit', 'call_needs_livekit'],
  ['unavailable', 'the media server is unavailable: retry, or ask an administrator to check LiveKit', 'media_server_unavailable'],
  ['out_of_order', 'field `encrypted.recipients_at`: members or devices have changed; encrypt again', 'recipients_changed'],
  ['bad_request', "field `encrypted.recipients_at`: exceeds the room's head", 'recipients_ahead'],
  ['not_found', 'not found, or you do not have access', undefined],
])('%s "%s" from a 0.4.0 server has the reason %s', (code, message, reason) => {
  expect(reasonOf(new RequestError(code, message))).toBe(reason);
});
