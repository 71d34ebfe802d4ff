// Loads as many of a room's members as the screens need into `State.members`, and applies joins and departures to them.
// A small room is loaded whole, with its profiles. Of a large one, the store has the first page and what was paged or looked up since.

import { PeopleApi, type Client, type MemberEntry, type Role, type RoomId, type UserId } from '@hubbub/sdk';
import { withMember } from './members';
import { roleIn } from './membership';
import { isUnnamedGroup } from './names';
import type { People } from './people';
import { isLarge } from './receipts';
import { getApp, setApp } from './state';

/** A role, or `null` for a user who is not a member. */
type Change = readonly [user: UserId, role: Role | null];

const LOOKUP_MAX = 200;
const MATCHES_MAX = 50;
/** Enough to name an unnamed group without the user. */
const NAMED_MAX = 5;
/** A bulk change sends a `gap` about every second until it ends. */
const RELOAD_DELAY_MS = 1_500;

const changesOf = (members: readonly MemberEntry[]): Change[] => members.map(({ user, role }) => [user, role]);

export class RoomMembers {
  private readonly client: Client;
  private readonly people: People;
  private readonly api: PeopleApi;
  /** Where each partly loaded list continues. */
  private readonly cursors = new Map<RoomId, string | undefined>();
  private readonly pageLoads = new Map<RoomId, Promise<void>>();
  /** For each request in flight, the events that arrived since it began. They are newer than its response may be. */
  private readonly missed = new Map<Change[], RoomId>();
  private readonly reloads = new Map<RoomId, ReturnType<typeof setTimeout>>();

  constructor(client: Client, people: People) {
    this.client = client;
    this.people = people;
    this.api = new PeopleApi(client.auth.ask);
  }

  /** Replaces what is known with the first page. */
  load(room: RoomId): Promise<void> {
    return this.loadPage(room, undefined);
  }

  hasMore(room: RoomId): boolean {
    return this.cursors.get(room) !== undefined;
  }

  async loadMore(room: RoomId): Promise<void> {
    if (this.hasMore(room)) await this.loadPage(room, this.cursors.get(room));
  }

  /** Loads every member and profile, for an encrypted room, where names cannot be searched for on the server. */
  async loadAll(room: RoomId): Promise<void> {
    await this.ensure(room);
    while (this.hasMore(room)) await this.loadMore(room);
    await this.people.load((getApp().members[room] ?? []).map(({ user }) => user));
  }

  /** The members whose names match, best first. Their profiles are in the store when this resolves. */
  async search(room: RoomId, name: string, limit: number = MATCHES_MAX): Promise<UserId[]> {
    await this.ensure(room);
    const found = await this.request(room, async () => changesOf(await this.api.searchMembers(room, name, limit)));
    await this.people.load(found);
    return found;
  }

  /** Finds out which of the users are members, unless that is known. */
  async lookUp(room: RoomId, users: readonly UserId[]): Promise<void> {
    await this.ensure(room);
    const unknown = users.filter((user) => roleIn(getApp(), room, user) === undefined);
    for (let start = 0; start < unknown.length; start += LOOKUP_MAX) {
      const batch = unknown.slice(start, start + LOOKUP_MAX);
      await this.request(room, async () => {
        const roles = new Map(changesOf(await this.api.membersAmong(room, batch)));
        return batch.map((user) => [user, roles.get(user) ?? null]);
      });
    }
  }

  onEvent(room: RoomId, user: UserId, role: Role | null): void {
    for (const [changes, of] of this.missed) if (of === room) changes.push([user, role]);
    if (getApp().members[room]) this.store(room, [[user, role]], false);
  }

  /** The missed events may have changed the members, so a loaded list is read again once the gaps have ended. */
  onGap(room: RoomId): void {
    if (!getApp().members[room] && !this.pageLoads.has(room)) return;
    const reload = async (): Promise<void> => {
      this.reloads.delete(room);
      await this.pageLoads.get(room)?.catch(() => undefined);
      if (this.client.rooms.all.has(room)) await this.load(room);
    };
    const timer = setTimeout(() => reload().catch(() => undefined), RELOAD_DELAY_MS);
    clearTimeout(this.reloads.get(room));
    this.reloads.set(room, timer);
  }

  private async ensure(room: RoomId): Promise<void> {
    if (!getApp().members[room]) await this.load(room);
  }

  private loadPage(room: RoomId, cursor: string | undefined): Promise<void> {
    const fetchPage = async (): Promise<Change[]> => {
      const page = await this.client.rest.members(room, cursor);
      this.cursors.set(room, page.cursor ?? undefined);
      return changesOf(page.members);
    };
    const start = async (): Promise<void> => {
      await this.request(room, fetchPage, cursor === undefined).finally(() => this.pageLoads.delete(room));
    };
    const loading = this.pageLoads.get(room) ?? start();
    this.pageLoads.set(room, loading);
    return loading;
  }

  private async request(room: RoomId, fetch: () => Promise<Change[]>, replaces = false): Promise<UserId[]> {
    const missed: Change[] = [];
    this.missed.set(missed, room);
    const found = await fetch().finally(() => this.missed.delete(missed));
    if (getApp().phase === 'in') this.store(room, [...found, ...missed], replaces);
    return found.map(([user]) => user);
  }

  private store(room: RoomId, changes: readonly Change[], replaces: boolean): void {
    const { members, nonMembers } = getApp();
    let known = replaces ? [] : (members[room] ?? []);
    const absent = new Set(replaces ? [] : nonMembers[room]);
    for (const [user, role] of changes) {
      known = withMember(known, user, role);
      if (role) absent.delete(user);
      else absent.add(user);
    }
    setApp({ members: { ...members, [room]: known }, nonMembers: { ...nonMembers, [room]: this.hasMore(room) ? absent : 'rest' } });
    const state = this.client.rooms.all.get(room)?.state;
    const named = !state ? [] : !isLarge(state) ? known : isUnnamedGroup(state) ? known.slice(0, NAMED_MAX) : [];
    this.people.want(named.map(({ user }) => user));
  }
}
