// Decides whether a user's levels and keywords cover a message. It must agree with `interest` in features/src/notify/decide.rs.

import { mentionsUser, type Message, type NotifyPreferences, type RoomId, type RoomKind, type UserId } from '@hubbub/sdk';
import { splitWords } from '../words';

export interface Subject {
  room: RoomId;
  kind: RoomKind;
  message: Message;
  quotedAuthor?: UserId;
}

/** `ifFollowing`: only if the user follows the message's thread. */
export type Interest = 'yes' | 'no' | 'ifFollowing';

const TOKEN = /<[@#][^<>| ]+(?:\|[^<>]*)?>/g;
/** Excludes the scripts that have no spaces between words. */
const WORD_PAIR = /^(?:(?![\u0e00-\u109f\u1780-\u17ff\u2e80-\ud7ff])[\p{Alphabetic}\p{N}]){2}$/u;

function hasKeyword(text: string, keyword: string): boolean {
  const splitsWord = (at: number): boolean => WORD_PAIR.test(text.charAt(at - 1) + text.charAt(at));
  for (let at = text.indexOf(keyword); keyword && at >= 0; at = text.indexOf(keyword, at + 1)) {
    if (!splitsWord(at) && !splitsWord(at + keyword.length)) return true;
  }
  return false;
}

/** The first of the keywords that occurs in the text as whole words. */
export function keywordIn(text: string, keywords: readonly string[]): string | undefined {
  const searchable = text.replace(TOKEN, ' ').toLowerCase();
  return keywords.flatMap(splitWords).find((keyword) => hasKeyword(searchable, keyword.toLowerCase()));
}

export function interestIn({ room, kind, message, quotedAuthor }: Subject, preferences: NotifyPreferences, me: UserId): Interest {
  const { thread } = message;
  const own = preferences.rooms.find((each) => each.room === room);
  const threadLevel = preferences.threads.find((each) => each.room === room && each.root === thread?.root)?.level;
  const levels = [threadLevel, own?.muted ? 'nothing' : own?.level, preferences.level, kind === 'channel' ? 'mentions' : 'all'];
  const level = levels.find((each) => each && each !== 'default');
  if (level === 'nothing' || message.origin || message.silent) return 'no';
  const text = message.encrypted ? '' : message.text;
  if (mentionsUser(text, me) || quotedAuthor === me || threadLevel === 'all') return 'yes';
  if (keywordIn(text, preferences.keywords)) return 'yes';
  if (level === 'all' && (!thread || thread.broadcast || kind === 'direct')) return 'yes';
  return thread && threadLevel !== 'mentions' ? 'ifFollowing' : 'no';
}
