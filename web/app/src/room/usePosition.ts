// Where the list stands: at a permalink, where the user left it, at the first unread message, or at the end.
// A goal stays pending until its messages are loaded, however long the connection takes.

import { indexAt, lastOf, messageOf, newFrom, spanAt, type Room, type RoomLog } from '@hubbub/sdk';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'react';
import type { Engine } from '../model/engine';
import { getApp, toast, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { say } from '../words';
import { savedPosition } from './readingPosition';

/** `start` is the first unread message, `center` a highlighted jump, `end` a restored position. Each new object moves the list once. */
export interface Place {
  seq: number;
  align: 'start' | 'center' | 'end';
}

export interface Navigation {
  jump: (seq: number) => void;
  latest: () => void;
  firstUnread: () => void;
  /** The user is scrolling, so connecting must not move the list any more. */
  takeOver: () => void;
  /** Keeps showing the span that contains this seq; null follows the newest span. */
  setAnchor: (seq: number | null) => void;
  setLine: (seq: number | null) => void;
}

export interface Position {
  /** Null is the end of the room. */
  place: Place | null;
  anchor: number | null;
  /** Where the "New" line is. */
  line: number | null;
  opened: boolean;
  /** A goal is loading, and what is on screen is about to be replaced. */
  moving: boolean;
  navigation: Navigation;
}

const RETRY_MS = 1_500;
/** How long an uncached goal waits for a connection before the cached messages are shown instead. */
const CONNECT_MS = 3_000;
/** Enough to fill a window below the goal. */
const MESSAGES_BELOW = 25;

const unreadPlace = (seq: number | null): Place | null => (seq === null ? null : { seq, align: 'start' });

export function usePosition(room: Room, asked: number | null): Position {
  const engine = useEngine();
  const id = room.state.room;
  const online = useApp((state) => state.greeted && state.connection === 'open');
  const [start] = useState(() => ({
    room,
    online,
    place: asked === null ? savedPosition(room.state) : ({ seq: asked, align: 'center' } as const),
  }));
  const [line, setLine] = useState(() => newFrom(room.state, room.log));
  const [goal, setGoal] = useState<Place | null>(start.place ?? unreadPlace(line));
  /** Undefined until there is something to show. */
  const [place, setPlace] = useState<Place | null>();
  const [anchor, setAnchor] = useState<number | null>(null);
  const [attempt, setAttempt] = useState(0);
  const provisional = useRef(!start.online);
  const current = useRef(place);

  useLayoutEffect(() => {
    current.current = place;
    const log = getApp().rooms[id]?.log;
    if (goal === place || !log) return undefined;
    let active = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const show = (): void => {
      if (active) {
        setAnchor(goal?.seq ?? null);
        setPlace(goal);
      }
    };
    if (isLoaded(log, goal, online)) show();
    else if (!online) {
      timer = setTimeout(
        () => {
          if (goal?.align === 'center') toast(say('message.notLoaded'));
          if (log.spans.length > 0) setPlace(place ?? null);
        },
        navigator.onLine ? CONNECT_MS : 0,
      );
    } else {
      load(engine, id, goal, () => active).then(
        (exists) => {
          if (exists || !active) return show();
          if (goal?.align === 'center') toast(say('message.notFound'));
          setGoal(place ?? null);
        },
        () => {
          if (active) timer = setTimeout(() => setAttempt(attempt + 1), RETRY_MS);
        },
      );
    }
    return () => {
      active = false;
      clearTimeout(timer);
    };
  }, [engine, id, goal, place, online, attempt]);

  // A position chosen from the cache is chosen again from the server's state, ignoring what this view has read since it opened.
  useLayoutEffect(
    () =>
      engine.client.on('ready', (ready) => {
        const fresh = provisional.current && ready.rooms.find((each) => each.room === id);
        if (!fresh) return;
        provisional.current = false;
        const { read_seq, read_ordinal } = start.room.state.read_seq > fresh.read_seq ? start.room.state : fresh;
        const first = newFrom({ ...fresh, read_seq, read_ordinal }, start.room.log);
        setLine(first);
        setGoal(start.place ? { ...start.place } : unreadPlace(first));
      }),
    [engine, id, start],
  );

  const navigation = useMemo<Navigation>(() => {
    const go = (to: Place | null): void => {
      provisional.current = false;
      setGoal(to);
    };
    return {
      setAnchor,
      setLine,
      jump: (seq) => go({ seq, align: 'center' }),
      latest() {
        go(null);
        setPlace(null);
        setAnchor(null);
      },
      firstUnread() {
        const now = engine.client.rooms.all.get(id);
        const first = now ? newFrom(now.state, now.log) : null;
        setLine(first);
        go(unreadPlace(first));
      },
      takeOver() {
        const shown = current.current;
        if (!provisional.current || shown === undefined) return;
        provisional.current = false;
        setGoal((was) => (was?.align === 'center' ? was : shown));
      },
    };
  }, [engine, id]);

  const linked = useRef(asked);
  useEffect(() => {
    if (asked !== null && !Object.is(asked, linked.current)) navigation.jump(asked);
    linked.current = asked;
  }, [asked, navigation]);

  return { place: place ?? null, anchor, line, opened: place !== undefined, moving: online && goal !== place, navigation };
}

/** Offline, whatever is cached at the goal has to do. */
function isLoaded(log: RoomLog, goal: Place | null, online: boolean): boolean {
  const span = goal ? spanAt(log, goal.seq) : log.spans.at(-1);
  if (!span) return false;
  return (
    !online ||
    lastOf(span) >= log.head ||
    (goal !== null && span.events.slice(indexAt(span, goal.seq)).filter(messageOf).length >= MESSAGES_BELOW)
  );
}

/** Resolves to whether the goal exists. */
async function load(engine: Engine, id: string, goal: Place | null, wanted: () => boolean): Promise<boolean> {
  if (!goal) return engine.freshen(id).then(() => true);
  if (!Number.isInteger(goal.seq) || goal.seq < 1 || goal.seq > (engine.client.rooms.all.get(id)?.log.head ?? 0)) return false;
  let reached = -1;
  for (let log = getApp().rooms[id]?.log; log && wanted() && !isLoaded(log, goal, true); log = getApp().rooms[id]?.log) {
    const span = spanAt(log, goal.seq);
    const end = span ? lastOf(span) : 0;
    if (end <= reached) throw new Error('the page added no events');
    reached = end;
    await engine.page(id, span ? { after: end } : { around: goal.seq }, goal.seq);
  }
  return true;
}
