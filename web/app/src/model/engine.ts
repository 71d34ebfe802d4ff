// Where the SDK meets the store: one client a page, its events become state, the screens' wishes become requests.
// The only file that knows both sides.

import { Client, ReadBatcher, RequestError, trackUnread, type HistoryQuery, type MemberEntry, type OidcGrant, type Profile, type Ready, type Room, type RoomId, type ServerEvent, type UserId } from '@hubbub/sdk';
import { BrowserOutbox, Drafts } from '@hubbub/sdk/browser';
import { withActivityMentions } from './attention';
import { serverUrl } from './base';
import { roomsToCache } from './cache';
import { cache, kept } from './early';
import { discardKeys, ENCRYPTED_ROOMS_ITEM, KEY_STORE_ITEM } from './encryption';
import { HiddenRooms } from './hiddenRooms';
import { whenIdle } from './idle';
import { People } from './people';
import { refreshTokenStore } from './refreshToken';
import { RoomMembers } from './roomMembers';
import { getApp, setApp, START, toast, type Why } from './state';
import { Tabs } from './tabs';
import { migrateDrafts, unsent } from './unsent';
import { Watch } from './watch';
import type { Feature } from '../room/extensions';
import { sentence } from '../words/errors';

const TYPING_MS = 6_000;
/** A page that has something to show connects no later than this. */
const CONNECT_MS = 2_000;
const KEEP_EVERY_MS = 1_500;
/** More than the offline cache holds, which follows the logs in memory. */
const CACHED_EVENTS_MAX = 100_000;
/** Releases up to 0.6.0 marked a pending sign-out with this item. */
const LEGACY_SIGN_OUT_ITEM = 'hubbub.signOutPending';

type MemberChange = { member: { user: UserId; role: MemberEntry['role'] | null } };

export class Engine {
  readonly client: Client;
  readonly drafts: Drafts;
  readonly people: People;
  readonly members: RoomMembers;
  readonly reads: ReadBatcher;
  readonly watch: Watch;
  readonly hidden: HiddenRooms;
  /** The seqs that Activity lists as mentions, by room. */
  activityMentions: ReadonlyMap<RoomId, readonly number[]> = new Map();
  private readonly cache = cache;
  private readonly outboxStore = new BrowserOutbox(unsent, cache.database());
  private readonly tabs = new Tabs();
  private dirty = new Set<RoomId>();
  private unkept = new Set<RoomId>();
  private flushing = false;
  private keepTimer: ReturnType<typeof setTimeout> | null = null;
  private typingTimers = new Map<RoomId, ReturnType<typeof setTimeout>>();

  constructor(private readonly features: readonly Feature[]) {
    const channel = this.tabs.link();
    this.client = new Client({
      base: serverUrl(''),
      socket: serverUrl('/v1/ws').replace(/^http/, 'ws'),
      compactHistory: true,
      maxCachedEvents: CACHED_EVENTS_MAX,
      label: deviceLabel(),
      lock: this.tabs.alone,
      keep: refreshTokenStore(),
      outbox: this.outboxStore,
      beforeSend: async (_room, act) => {
        for (const feature of features) await feature.beforeSend?.(this.client.auth, act);
      },
      ...(channel ? { share: { channel, onSilent: () => this.tabs.seize(this.lead) } } : {}),
    });
    for (const [room, since] of JSON.parse(localStorage.getItem(ENCRYPTED_ROOMS_ITEM) ?? '[]') as [RoomId, number][]) this.client.rooms.encrypted.set(room, since);
    // Until `show` is called, the server sends the typing and online counts of every room.
    this.client.show([]);
    this.reads = new ReadBatcher(this.client.auth);
    trackUnread(this.client, { timeline: true });
    this.drafts = new Drafts(unsent, this.client);
    this.people = new People(this.client, this.cache);
    this.members = new RoomMembers(this.client, this.people);
    this.watch = new Watch((users) => this.client.watch(users));
    this.hidden = new HiddenRooms(this.client, () => {
      for (const room of this.client.rooms.all.keys()) this.dirty.add(room);
      this.flush();
      setApp({ greeted: true });
    });
    this.listen();
  }

  /** Shows what this browser kept, then connects. */
  async boot(): Promise<void> {
    if (localStorage.getItem(LEGACY_SIGN_OUT_ITEM)) void this.client.auth.logOut();
    localStorage.removeItem(LEGACY_SIGN_OUT_ITEM);
    const isSigningOut = this.client.auth.pendingSignOut.exists;
    const found = await kept;
    if (isSigningOut) return this.signedOut();
    if (!found) {
      this.checkRemoval();
      return setApp({ phase: 'out' });
    }
    const { session, rooms, people } = found;
    this.people.take(people, false);
    this.client.rooms.restore(session.installation, session.user, rooms);
    unsent.open(session.user);
    migrateDrafts(this.drafts);
    this.flush();
    setApp({ phase: 'in', me: session.user, admin: session.profile?.admin ?? false });
    // What was kept is on the screen first.
    whenIdle(() => this.enter(), CONNECT_MS);
  }

  async signUp(name: string, display: string, password: string, invite?: string): Promise<void> {
    await this.client.auth.signUp(name, display, password, invite);
    await this.signedIn();
  }

  async logIn(name: string, password: string, code?: string): Promise<void> {
    await this.client.auth.logIn(name, password, code);
    await this.signedIn();
  }

  /** A signed-in user does this to confirm their identity. Coming back as another user signs the browser out. */
  async finishOidc(grant: OidcGrant, claim?: string): Promise<void> {
    const { user } = await this.client.auth.finishOidc(grant, claim);
    if (getApp().phase !== 'in') await this.signedIn();
    else if (user !== getApp().me) await this.logOut();
  }

  async logOut(): Promise<void> {
    void this.client.auth.logOut();
    this.tabs.say('signed-out');
    await this.signedOut();
  }

  private async signedOut(): Promise<void> {
    unsent.erase();
    this.client.auth.tokens = null;
    await this.forget(null);
  }

  /** Once the person is known: connect, by oneself or through the page that leads. */
  private enter(): void {
    void this.client.outbox.reload();
    this.client.connection.start();
    this.tabs.hold(this.lead);
  }

  /** The page that leads has the socket and sends what all pages wrote. */
  private readonly lead = (leads: boolean): void => {
    const { outbox, shared } = this.client;
    setApp({ leads });
    outbox.hold(leads);
    if (leads) void outbox.reload();
    if (leads) shared?.lead();
    else shared?.follow();
  };

  private async signedIn(): Promise<void> {
    const user = this.client.auth.tokens!.user;
    const before = await this.cache.session().catch(() => undefined);
    if (before && before.user !== user) { unsent.erase(); await this.cache.clear(); }
    unsent.open(user);
    this.people.clear();
    // While signed out, this tab may have loaded the previous user's entries.
    this.client.outbox.clear();
    await this.cache.signIn({ user, installation: '', profile: null });
    setApp({ ...START, phase: 'in', me: user });
    this.tabs.say('signed-in');
    this.enter();
  }

  private async forget(why: Why | null): Promise<void> {
    this.client.connection.stop();
    this.tabs.release();
    for (const room of [...this.client.rooms.all.keys()]) this.client.rooms.all.delete(room);
    this.hidden.clear();
    this.activityMentions = new Map();
    this.dirty.clear();
    this.unkept.clear();
    await this.cache.clear();
    for (const name of ['room', 'workspace']) localStorage.removeItem(`hubbub.${name}`);
    this.client.outbox.clear();
    this.people.clear();
    setApp({ ...START, phase: 'out', why });
  }

  private listen(): void {
    const { connection, rooms, outbox } = this.client;
    // A move that the node asked for is no absence.
    connection.on('state', (state) => setApp((was) => ({ connection: state, awaySince: state === 'open' || state === 'moving' ? 0 : was.awaySince || Date.now() })));
    connection.on('stopped', (why) => void this.stopped(why));
    rooms.on('change', (room) => this.touch(room));
    rooms.on('removed', (room) => { this.touch(room); void this.cache.forgetRoom(room); });
    rooms.on('reset', () => { void this.cache.clear(); this.people.clear(); });
    rooms.on('mismatch', ({ room, from, to }) => console.warn(`room ${room}: ${from}..${to} differed from the node's, read anew`));
    outbox.on('change', (entries) => { this.flush(); setApp({ outbox: entries }); });
    outbox.on('failed', (entry) => { if (!('post' in entry.act)) { toast(sentence(entry.error!)); if (!('edit' in entry.act)) void outbox.discard(entry.cmid); } });
    this.client.on('ready', (ready) => void this.ready(ready));
    this.client.on('said', (said) => this.said(said));
    // Other tabs take an entry that has left the store for sent.
    outbox.on('withdrawn', (cmid) => this.tabs.say(`withdrawn ${cmid}`));
    this.outboxStore.on('written', () => this.tabs.say('outbox'));
    this.outboxStore.on('error', (error) => toast(sentence(error)));
    const { auth } = this.client;
    auth.pendingSignOut.on('failed', () => setApp({ why: 'signOutPending' }));
    auth.pendingSignOut.on('finished', () => getApp().why === 'signOutPending' && setApp({ why: null }));
    addEventListener('online', () => void auth.pendingSignOut.retry());
    auth.onDeviceRemoved = () => void this.eraseEncrypted();
    unsent.on('erased', discardKeys);
    unsent.watch();
    this.tabs.listen((word) => {
      if (word === 'outbox') void outbox.reload();
      if (word.startsWith('withdrawn ')) void outbox.discard(word.split(' ')[1]!);
      if (word === 'signed-out') void this.signedOut();
      if (word === 'signed-in' && getApp().phase === 'out') location.reload();
    });
    addEventListener('online', () => this.here());
    // The browser knows before the line does. Should the line live all the same, what is heard on it says so.
    addEventListener('offline', () => setApp((was) => ({ awaySince: was.awaySince || Date.now() })));
    document.addEventListener('visibilitychange', () => { if (document.visibilityState === 'hidden') this.leave(); });
    addEventListener('pagehide', () => this.leave());
  }

  /** The line lives. */
  private here(): void {
    if (getApp().awaySince && this.client.connection.state === 'open') setApp({ awaySince: 0 });
  }

  /** The page may be gone in a moment: what was read is said and kept now. */
  private leave(): void {
    this.client.sayRead();
    void this.keep();
  }

  private async stopped(why: 'revoked' | 'refused'): Promise<void> {
    if (why !== 'revoked') return setApp({ why: 'outdated' });
    this.checkRemoval();
    await this.forget('revoked');
  }

  /** Only a refresh says whether the user has removed this device, in which case it calls `onDeviceRemoved`. */
  private checkRemoval(): void {
    if (localStorage.getItem(KEY_STORE_ITEM)) this.client.auth.refresh().catch(() => undefined);
  }

  /** A removed device keeps neither keys nor the plaintext that was meant for encrypted rooms. */
  private async eraseEncrypted(): Promise<void> {
    discardKeys();
    for (const feature of this.features) await feature.onDeviceRemoved?.(this.client, this.outboxStore);
  }

  private async ready(ready: Ready): Promise<void> {
    // Another page of this host can replace the cookie with that of another user.
    if (ready.user !== unsent.user) {
      unsent.open(ready.user);
      this.client.outbox.clear();
    }
    this.flush();
    const online = Object.fromEntries(ready.rooms.flatMap(({ room, online: count }) => (count ? [[room, count]] : [])));
    setApp((was) => ({ me: ready.user, awaySince: 0, typing: {}, online: { ...was.online, ...online } }));
    const me = await this.client.rest.me().catch(() => null);
    // Signed out meanwhile: the session must not be stored again.
    if (getApp().phase !== 'in') return;
    if (me) this.people.take([me]);
    await this.cache.signIn({ user: ready.user, installation: ready.installation, profile: me });
    this.people.want(ready.rooms.flatMap((state) => (state.peer ? [state.peer] : [])));
  }

  private said(said: ServerEvent): void {
    this.here();
    if ('typing' in said) this.typing(said.typing.room, said.typing.users, said.typing.count);
    else if ('presence' in said) setApp((was) => ({ here: { ...was.here, ...Object.fromEntries(said.presence.users.map(({ user, ...here }) => [user, here])) } }));
    else if ('online' in said) setApp((was) => ({ online: { ...was.online, [said.online.room]: said.online.count } }));
    else if ('event' in said) this.event(said.event.room, said.event.user, said.event.body);
    else if ('gap' in said) this.members.onGap(said.gap.room);
    else if ('room' in said && said.room.peer) this.people.want([said.room.peer]);
  }

  private event(room: RoomId, user: UserId, body: object | 'erased'): void {
    if (body === 'erased') return;
    if ('message' in body) this.typing(room, (getApp().typing[room]?.users ?? []).filter((each) => each !== user), Math.max(0, (getApp().typing[room]?.count ?? 0) - 1));
    if ('member' in body) this.members.onEvent(room, (body as MemberChange).member.user, (body as MemberChange).member.role ?? null);
  }

  private typing(room: RoomId, users: UserId[], count: number): void {
    const me = getApp().me;
    const others = users.filter((user) => user !== me);
    const many = Math.max(others.length, users.includes(me) ? count - 1 : count);
    clearTimeout(this.typingTimers.get(room));
    const was = getApp().typing[room];
    if (many === 0 && !was) return;
    this.people.want(others);
    setApp((state) => {
      const { [room]: _, ...rest } = state.typing;
      return { typing: many > 0 && others.length > 0 ? { ...rest, [room]: { users: others, count: many } } : rest };
    });
    if (many > 0) this.typingTimers.set(room, setTimeout(() => this.typing(room, [], 0), TYPING_MS));
  }

  setActivityMentions(found: ReadonlyMap<RoomId, readonly number[]>): void {
    for (const room of [...this.activityMentions.keys(), ...found.keys()]) {
      if (this.activityMentions.get(room)?.join() !== found.get(room)?.join()) this.dirty.add(room);
    }
    this.activityMentions = found;
    this.flush();
  }

  private touch(room: RoomId): void {
    this.dirty.add(room);
    this.unkept.add(room);
    this.keepTimer ??= setTimeout(() => void this.keep(), KEEP_EVERY_MS);
    if (this.flushing) return;
    this.flushing = true;
    if (document.visibilityState === 'visible') requestAnimationFrame(() => this.flush());
    else setTimeout(() => this.flush(), 0);
  }

  /** All rooms that changed become state at once. */
  readonly flush = (): void => {
    this.flushing = false;
    if (this.dirty.size === 0) return;
    const rooms: Record<RoomId, Room> = { ...getApp().rooms };
    for (const id of this.dirty) {
      const room = this.client.rooms.all.get(id);
      if (room && !this.hidden.has(id)) rooms[id] = withActivityMentions(room, this.activityMentions.get(id));
      else delete rooms[id];
    }
    this.dirty.clear();
    setApp({ rooms });
  };

  /** A page of history, in the store when this resolves. */
  async page(room: RoomId, query: HistoryQuery, keep = 0): Promise<void> {
    await this.client.rooms.loadMessages(room, query, keep);
    this.flush();
  }

  async freshen(room: RoomId): Promise<void> {
    const wasEmpty = !this.client.rooms.all.get(room)?.log.spans.length;
    await this.client.rooms.freshen(room);
    // A browser may drop a write that begins as the page is closed.
    if (wasEmpty) void this.keep();
    this.flush();
  }

  private async keep(): Promise<void> {
    if (this.keepTimer) clearTimeout(this.keepTimer);
    this.keepTimer = null;
    const wanted = roomsToCache(this.client.rooms.all, localStorage.getItem('hubbub.room'));
    const rooms = [...this.unkept].filter((id) => wanted?.has(id) ?? true).flatMap((id) => this.client.rooms.all.get(id) ?? []);
    this.unkept.clear();
    if (rooms.length > 0) await this.cache.keepRooms(rooms).catch(() => undefined);
    if (wanted) await this.cache.forgetRoomsExcept(wanted).catch(() => undefined);
  }
}

/** In no language: other devices show it too. */
function deviceLabel(): string {
  const agent = navigator.userAgent;
  const browser = /Edg\//.test(agent) ? 'Edge' : /Firefox\//.test(agent) ? 'Firefox' : /Chrome\//.test(agent) ? 'Chrome' : /Safari\//.test(agent) ? 'Safari' : '';
  const system = /Android/.test(agent) ? 'Android' : /iPhone|iPad/.test(agent) ? 'iOS' : /Windows/.test(agent) ? 'Windows' : /Mac OS/.test(agent) ? 'macOS' : /Linux/.test(agent) ? 'Linux' : '';
  return [browser, system].filter(Boolean).join(' · ');
}

export { RequestError, type Profile };
