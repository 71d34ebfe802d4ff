// From a span of events to the rows of the list: day lines, sender groups, system lines, the "New" line. Pure.

import { EMPTY_LOG, messageOf, type Event, type RoomLog } from '@hubbub/sdk';
import { changeOf, isImportSetup, knownAfter, type Change, type Known } from './changes';
import { isHidden, isTextless } from './threads';
import { isTurnover } from './turnover';

export type Row =
  | { kind: 'start'; key: string }
  | { kind: 'day'; key: string; at: number }
  | { kind: 'new'; key: string }
  | { kind: 'message'; key: string; event: Event; first: boolean }
  /** `more`: what the same person did right after, to further people, or the rest of a `turnover` summary. `foldable`: a join or departure. */
  | { kind: 'system'; key: string; event: Event; change: Change | 'turnover'; more: readonly Event[]; foldable?: boolean };

export interface Rows {
  readonly rows: readonly Row[];
  readonly events: readonly Event[];
  readonly marks: RoomLog['marks'];
  readonly newFrom: number | null;
  readonly me: string;
  /** What the next event is compared with. */
  readonly last: { user: string; at: number } | null;
  readonly day: string;
  readonly newDone: boolean;
  readonly known: Known;
}

const GROUP_MS = 5 * 60_000;

/** When it was said: imported messages keep their own time. */
export const timeOf = (event: Event): number => messageOf(event)?.origin?.at ?? event.at;

export const rowKey = (event: Event, me: string): string => (event.user === me ? event.cmid : `s${event.seq}`);

const dayOf = (at: number): string => {
  const date = new Date(at);
  return `${date.getFullYear()}-${date.getMonth()}-${date.getDate()}`;
};

/** The rows of `events`; takes over those of `before` when it only grew at its end. */
export function rowsOf(events: readonly Event[], newFrom: number | null, me: string, before?: Rows, marks: RoomLog['marks'] = EMPTY_LOG.marks): Rows {
  const grown = before && before.newFrom === newFrom && before.me === me && before.events.length > 0 && before.events.length <= events.length
    && before.events.every((event, index) => event === events[index] && isTextless(event, before.marks) === isTextless(event, marks));
  if (grown && before.events.length === events.length) return before;
  const rows: Row[] = grown ? [...before.rows] : [];
  let { last, day, newDone, known } = grown ? before : { last: null as Rows['last'], day: '', newDone: newFrom === null, known: {} as Known };
  if (!grown && events[0]?.seq === 1) rows.push({ kind: 'start', key: 'start' });
  for (const event of grown ? events.slice(before.events.length) : events) {
    const [message, change] = [messageOf(event), changeOf(known, event)];
    if ((!message && !change) || isHidden(event, events, marks)) continue;
    const foldable = isTurnover(event, known.members);
    known = knownAfter(known, event);
    if (change && isImportSetup(event)) continue;
    const at = timeOf(event);
    const today = dayOf(at);
    // Days are those of messages: who was added when an old conversation was imported says nothing of its days.
    if (message && today !== day) {
      rows.push({ kind: 'day', key: `d${today}-${event.seq}`, at });
      last = null;
      day = today;
    }
    if (!newDone && message && !message.silent && event.seq >= newFrom! && event.user !== me) {
      rows.push({ kind: 'new', key: 'new' });
      newDone = true;
      last = null;
    }
    const key = rowKey(event, me);
    if (change) {
      const [first, above] = [rows.at(-2), rows.at(-1)];
      if (above?.kind === 'system' && (above.change === 'turnover' ? foldable : change === 'added' && above.change === 'added' && above.event.user === event.user)) rows[rows.length - 1] = { ...above, more: [...above.more, event] };
      // The third join or departure in a row turns all three into a summary.
      else if (foldable && above?.kind === 'system' && above.foldable && first?.kind === 'system' && first.foldable) rows.splice(-2, 2, { ...first, change: 'turnover', more: [above.event, event] });
      else rows.push({ kind: 'system', key, event, change, more: [], foldable });
      last = null;
      continue;
    }
    const reply = message?.reply != null;
    const first = !last || last.user !== event.user || at - last.at > GROUP_MS || reply;
    rows.push({ kind: 'message', key, event, first });
    last = { user: event.user, at };
  }
  return { rows, events, marks, newFrom, me, last, day, newDone, known };
}
