// A refusal is translated by its reason, never by its message.

import { beforeEach, expect, test } from 'vitest';
import { speak } from '../src/words';
import de from '../src/words/de';
import en from '../src/words/en';
import { refusal, sentence } from '../src/words/errors';

beforeEach(() => speak('en', en));

test("a before-send hook's text is shown as it is, even if it reads like a ban", () => {
  const error = { code: 'forbidden', message: 'you are banned: by the shop', reason: 'hook_rejected' };
  expect(refusal(error)).toBe('you are banned: by the shop');
  expect(sentence({ ...error, reason: undefined })).toBe(en['error.forbidden']);
});

test('a post that a role forbids gets the general message', () => {
  expect(refusal({ code: 'forbidden', message: 'field `text`: your role does not allow @here' })).toBe(en['error.forbidden']);
});

test.each([
  ['account_disabled', 'denied.disabled'],
  ['announcement_only', 'denied.announcement'],
  ['banned', 'denied.ban'],
  ['blocked', 'denied.block'],
  ['blocked_link_creator', 'denied.blockedInviter'],
  ['moderation_rule', 'denied.rule'],
  ['not_a_contact', 'denied.contact'],
  ['target_banned', 'denied.ban'],
  ['target_declined', 'denied.declined'],
  ['target_too_many_requests', 'denied.requestLimit'],
  ['target_too_many_rooms', 'denied.roomLimit'],
  ['timed_out', 'denied.timeout'],
  ['too_many_rooms', 'denied.ownRoomLimit'],
] as const)('the reason %s is translated', (reason, key) => {
  expect(sentence({ code: 'forbidden', message: 'reworded', reason }, { forbidden: 'another cause' })).toBe(en[key]);
});

test("a sanction quotes the moderator's text", () => {
  expect(sentence({ code: 'forbidden', message: 'reworded: spam: twice', reason: 'timed_out' })).toBe('You are timed out. “spam: twice”');
});

test("the server's advice about a contact is not quoted", () => {
  expect(sentence({ code: 'forbidden', message: 'reworded: advice', reason: 'not_a_contact' })).toBe(en['denied.contact']);
});

test('slow mode states the delay of the error, rounded up', () => {
  const error = { code: 'forbidden', message: 'wait 99 s', reason: 'slow_mode', retryAfterMs: 2_100 };
  expect(sentence(error)).toBe('Slow mode is on. Wait 3 s.');
});

test('slow mode invents no delay for an error without one, such as that of a scheduled message', () => {
  expect(refusal({ code: 'forbidden', message: 'slow mode is on: wait 99 s', reason: 'slow_mode' })).toBe('Slow mode is on.');
});

test('only a pending upgrade is explained as one', () => {
  expect(sentence({ code: 'unavailable', message: 'reworded', reason: 'upgrade_pending' })).toBe(en['error.upgrade']);
  expect(sentence({ code: 'unavailable', message: 'cannot upgrade the socket' })).toBe(en['error.unavailable']);
});

test.each(['bad_request', 'a_later_code'])("%s never shows a field's name", (code) => {
  expect(sentence({ code, message: '`quiet_hours.start` and `end` must differ' })).not.toContain('quiet_hours');
});

test("the server's English is not shown in another language", () => {
  const error = { code: 'bad_request', message: 'the image is damaged' };
  expect(sentence(error)).toBe('The image is damaged.');
  speak('de', de);
  expect(sentence(error)).toBe(de['error.bad_request']);
});
