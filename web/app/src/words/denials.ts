// Translates moderation's refusals, which share the code `forbidden` and differ in the start of their message.

import { say } from '.';

const CAUSES = [
  ['blocked by a moderation rule', 'rule'],
  ['slow mode is on', 'slow'],
  ['only moderators can post', 'announcement'],
  ['you are timed out', 'timeout'],
  ['you are banned', 'ban'],
  ['this account is banned', 'ban'],
  ['you have blocked the creator', 'blockedInviter'],
  ['you have blocked', 'ownBlock'],
  ['this user does not accept', 'block'],
  ['this user is not in your workspace', 'block'],
  ['this user has left the room', 'declined'],
  ['you are in too many rooms', 'ownRoomLimit'],
  ['this user is in too many rooms', 'roomLimit'],
  ['this user has too many unanswered', 'requestLimit'],
] as const;

export function denialOf(message: string): string | undefined {
  const cause = CAUSES.find(([start]) => message.startsWith(start))?.[1];
  if (cause === 'slow') return say('denied.slow', { seconds: Number(/\d+/.exec(message)) });
  const reason = /: (.+)/s.exec(message)?.[1];
  return cause && say(`denied.${cause}`) + (reason ? ` ${say('message.reason', { reason })}` : '');
}
