// Decides what a screen reader is told about new messages.

import { isCustomOnly, marksOf, messageOf, type Event } from '@hubbub/sdk';
import { plain } from '@hubbub/sdk/markdown';
import { contentOf } from '../model/message';
import { personName } from '../model/names';
import type { State } from '../model/state';
import { threadOnlyRoot } from '../model/threads';
import { say } from '../words';

/** More messages at once are only counted, so that speech keeps up with a lively room. */
const READ_OUT_MAX = 3;
const CHARACTERS_MAX = 300;

/** Whether this is someone else's message in the open room or its open thread. */
export function isAnnounced(event: Event, room: string, thread: number | null, { me, blocked }: Pick<State, 'me' | 'blocked'>): boolean {
  const message = messageOf(event);
  if (event.room !== room || !message || message.silent || isCustomOnly(message) || event.user === me || blocked.has(event.user))
    return false;
  const root = threadOnlyRoot(event);
  return !root || root === thread;
}

export function announcementOf(events: readonly Event[], { rooms, people }: Pick<State, 'rooms' | 'people'>): string {
  if (events.length > READ_OUT_MAX) return say('announce.many', { count: events.length });
  const nameOf = (user: string): string => personName(people, user);
  const sentences = events.flatMap((event) => {
    const log = rooms[event.room]?.log;
    const marks = log && marksOf(log, event.seq);
    if (!marks || marks.deleted) return [];
    const { text, imported, unreadable } = contentOf(event, marks);
    const words = unreadable ? '' : plain(text, nameOf, { imported, spoiler: say('spoiler.hidden') });
    const name = nameOf(event.user);
    return words ? say('announce.message', { name, text: words.slice(0, CHARACTERS_MAX) }) : say('announce.from', { name });
  });
  return sentences.join('\n');
}
