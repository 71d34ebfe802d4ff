// What this browser keeps: who is signed in, the outbox, the newest part of each room, people. All of it can be lost but the outbox.

import { openDB, unwrap, type DBSchema, type IDBPDatabase } from 'idb';
import type { Entry, Profile, Room, RoomLog, RoomState, Span } from '@hubbub/sdk';
import { EMPTY_LOG, excerpt, lastOf, spanAt, withoutMarks } from '@hubbub/sdk';

export interface Session { user: string; installation: string; profile: Profile | null }
/** A log with compact spans is stored as `compact`, and one with reaction totals as `totalled`, where older clients, which would misread them, do not look. */
export interface KeptRoom { room: string; state: RoomState; log: RoomLog; compact?: RoomLog; totalled?: RoomLog }

interface Schema extends DBSchema {
  session: { key: 'now'; value: Session };
  outbox: { key: string; value: Entry };
  rooms: { key: string; value: KeptRoom };
  people: { key: string; value: Profile };
}

export interface Kept { session: Session; rooms: KeptRoom[]; people: Profile[] }

const KEPT_PEOPLE_MAX = 5_000;
const KEPT_EVENTS_MAX = 200;
const KEPT_ROOMS_MAX = 200;

export class Cache {
  private readonly db: Promise<IDBPDatabase<Schema>>;

  constructor() {
    this.db = openDB<Schema>('hubbub', 1, {
      upgrade(db) {
        db.createObjectStore('session');
        db.createObjectStore('outbox', { keyPath: 'cmid' });
        db.createObjectStore('rooms', { keyPath: 'room' });
        db.createObjectStore('people', { keyPath: 'id' });
      },
    });
  }

  /** For the SDK's `BrowserOutbox`, which owns the `outbox` store. */
  async database(): Promise<IDBDatabase> {
    return unwrap(await this.db) as IDBDatabase;
  }

  async session(): Promise<Session | undefined> {
    return (await this.db).get('session', 'now');
  }
  async signIn(session: Session): Promise<void> {
    await (await this.db).put('session', session, 'now');
  }

  /** All that a page begins from, in one go. */
  async kept(): Promise<Kept | undefined> {
    const read = (await this.db).transaction(['session', 'rooms', 'people']);
    const [session, rooms, people] = await Promise.all([
      read.objectStore('session').get('now'), read.objectStore('rooms').getAll(undefined, KEPT_ROOMS_MAX), read.objectStore('people').getAll(undefined, KEPT_PEOPLE_MAX),
    ]);
    return session && { session, rooms: rooms.map((room) => ({ ...room, log: room.totalled ?? room.compact ?? room.log })), people };
  }
  /** Committed at once: a page that is being left does not live to do it. */
  async keepRooms(rooms: { state: RoomState; log: RoomLog }[]): Promise<void> {
    const write = (await this.db).transaction('rooms', 'readwrite');
    const puts = rooms.map(({ state, log }) => write.store.put(toStored(state, log)));
    write.commit();
    await Promise.all([...puts, write.done]);
  }
  async forgetRoomsExcept(wanted: ReadonlySet<string>): Promise<void> {
    const write = (await this.db).transaction('rooms', 'readwrite');
    const others = (await write.store.getAllKeys()).filter((room) => !wanted.has(room));
    await Promise.all([...others.map((room) => write.store.delete(room)), write.done]);
  }
  async forgetRoom(room: string): Promise<void> {
    await (await this.db).delete('rooms', room);
  }

  async keepPeople(people: Profile[]): Promise<void> {
    const write = (await this.db).transaction('people', 'readwrite');
    await Promise.all([...people.map((person) => write.store.put(person)), write.done]);
  }

  /** Erases what was received. The outbox stays. */
  async clear(): Promise<void> {
    const write = (await this.db).transaction(['session', 'rooms', 'people'], 'readwrite');
    await Promise.all([...(['session', 'rooms', 'people'] as const).map((name) => write.objectStore(name).clear()), write.done]);
  }
}

/** The rooms to cache if not all fit: the open one, workspaces, then the most recently active. Null if all fit. */
export function roomsToCache(rooms: ReadonlyMap<string, Room>, open: string | null): ReadonlySet<string> | null {
  if (rooms.size <= KEPT_ROOMS_MAX) return null;
  const rank = ({ state }: Room): number => (state.room === open ? 2 : state.kind === 'workspace' ? 1 : 0);
  return new Set([...rooms.values()].sort((a, b) => rank(b) - rank(a) || b.state.at - a.state.at).slice(0, KEPT_ROOMS_MAX).map(({ state }) => state.room));
}

/** The newest events, those around the reading position, and their marks. */
export function toStored(state: RoomState, log: RoomLog): KeptRoom {
  const last = log.spans.at(-1);
  if (!last) return { room: state.room, state, log };
  const around = (span: Span, seq: number, size = KEPT_EVENTS_MAX): Span => excerpt(span.events.length > KEPT_EVENTS_MAX ? withoutMarks(span) : span, size, seq);
  const position = state.unread_from ?? state.read_seq + 1;
  const reading = spanAt(log, position);
  const [older, newest] = [reading && around(reading, position), around(last, log.head)];
  const spans = !older || older.from >= newest.from ? [newest] : lastOf(older) + 1 < newest.from ? [older, newest] : [around(last, log.head, 2 * KEPT_EVENTS_MAX)];
  const marks = new Map([...log.marks].filter(([target]) => spans.some((span) => span.from <= target && target <= lastOf(span))));
  const cut = { ...log, spans, marks };
  if ([...marks.values()].some(({ tally }) => tally)) return { room: state.room, state, log: EMPTY_LOG, totalled: cut };
  return { room: state.room, state, ...(spans.some((span) => span.to !== undefined) ? { log: EMPTY_LOG, compact: cut } : { log: cut }) };
}
