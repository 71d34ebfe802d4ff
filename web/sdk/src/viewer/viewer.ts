// Follows one open room without joining it: its recent messages at once, then every event once and in order.

import { backoff } from '../backoff';
import { chatMessageOf, type ChatMessage } from '../chat-message';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { decodePage, SYSTEM_USER } from '../events';
import type { AddOptions } from '../outbox';
import { withTotalsIfKnown } from '../retry';
import type {
  BlockedUsers,
  Act,
  CreatedReport,
  Custom,
  Event,
  OutgoingMessage,
  ReactionTotals,
  ReportCategory,
  RoomAccess,
  RoomId,
  RoomSettings,
  ServerEvent,
  ServerSignal,
  Subscribed,
  UserId,
  ViewerOptions,
  ViewerSnapshot,
} from '../types';
import { Backlog, type Hole } from './backlog';
import { ViewerConnection, type ViewerConnectionOptions, type ViewerState } from './connection';
import { FloatingSender, type FloatingCounts } from './floating';
import { isReaction, MessageList, type ViewerMessage } from './messages';
import { PAGE_MAX, Pages } from './pages';
import { ViewerRest, type AttachmentVariant } from './rest';
import { Sender } from './sender';
import { Sequencer } from './sequencer';

export interface RoomViewerOptions extends ViewerConnectionOptions {
  /** After a gap that is too long to resume, jump to the recent messages and emit `skipped`. By default the gap is fetched. */
  skipAhead?: boolean;
  /** How many messages to keep. Defaults to 200. */
  maxMessages?: number;
  /**
   * `totals` gets counts, which large audiences need. `events` gets each `react` event, and who reacted, but no `roomOptions` and no pins
   * of older messages. Defaults to `events`.
   */
  reactions?: 'totals' | 'events';
}

export interface RoomViewerEvents {
  /** A property of the viewer changed. A busy room emits this often: render once per animation frame. */
  change: undefined;
  /**
   * Every event after the first subscription, once and in order. The recent messages before it are only in `messages`.
   * With `reactions: 'totals'`, reactions are left out, and so is everything but the messages of a gap that ends in `reloaded`.
   */
  event: Event;
  /** An event has changed the viewer's properties. Unlike `event`, it is not held back by a gap. */
  applied: Event;
  /** A backend's signal, whose `kind` starts with `app.`. Best effort. */
  signal: { kind: string; data: string };
  /** How often each emoji was sent since the last one, including this viewer's. At most twice a second. */
  floatingReactions: FloatingCounts;
  /** The messages among `event`. */
  message: ChatMessage;
  /** A token callback or a fetch of missed events failed, WebSockets are blocked, or the connection was evicted. The viewer retries, unless its state becomes final. */
  error: Error;
  state: ViewerState;
  /** Only with `skipAhead`: the events in this range, both ends included, are not emitted. */
  skipped: { from: number; to: number };
  /** After a gap that is too long to resume, `messages` was replaced by the recent ones. */
  reloaded: undefined;
  /** The server has a different data set, for example after a restore. Messages and seqs start again. */
  reset: undefined;
}

const OLDER_PAGE = 50;
/** A `subscribed` frame omits the reactions beyond this many marks. */
const FIRST_MARKS_MAX = 500;
/** `loadOlder` lets the list grow to this multiple of `maxMessages`. */
const SCROLLBACK_FACTOR = 5;
/** A whole audience resumes at once when a node fails, so it reloads old totals at random times within this. */
const REFRESH_SPREAD_MS = 15_000;

export class RoomViewer extends Emitter<RoomViewerEvents> {
  /** This and the next three are set by the first subscription. */
  room: RoomId | null = null;
  settings: RoomSettings | null = null;
  access: RoomAccess | null = null;
  /** What the room gives viewers besides its events. It needs `reactions: 'totals'`. */
  roomOptions: ViewerOptions | null = null;
  /** How many connections view the room, on all nodes. */
  viewers = 0;
  private readonly skipAhead: boolean;
  private readonly maxMessages: number;
  private readonly connection: ViewerConnection;
  private readonly sender: Sender;
  private readonly list: MessageList;
  private readonly sequencer = new Sequencer();
  private readonly backlog = new Backlog();
  private readonly pages: Pages;
  private readonly rest: ViewerRest;
  private readonly floating: FloatingSender;
  private readonly wantsTotals: boolean;
  private installation?: string;
  private filling = false;
  private loading?: Promise<void>;
  private refreshTimer?: ReturnType<typeof setTimeout>;

  constructor(options: RoomViewerOptions) {
    super();
    this.skipAhead = options.skipAhead ?? false;
    this.maxMessages = options.maxMessages ?? 200;
    this.list = new MessageList(this.maxMessages);
    this.wantsTotals = options.reactions === 'totals';
    this.connection = new ViewerConnection(options, () => this.sequencer.seq, this.wantsTotals);
    this.pages = new Pages(this.list, (before, limit) => this.connection.request('messages', { room: this.room, before, limit }));
    this.rest = new ViewerRest(this.connection);
    this.floating = new FloatingSender((counts) =>
      this.connection.request('rpc', { room: this.room, service: 'floating_reactions', data: JSON.stringify({ counts }) }),
    );
    this.sender = new Sender(this.connection, () => this.seq);
    this.connection.on('frame', (frame) => this.onFrame(frame));
    this.connection.on('error', (error) => this.emit('error', error));
    this.connection.on('state', (state) => {
      if (state !== 'live') clearTimeout(this.refreshTimer);
      this.emit('state', state);
      this.changed();
    });
  }

  get state(): ViewerState {
    return this.connection.state;
  }

  /** The base URL of the first node that was passed. It names the server in the browser's storage. */
  get server(): string {
    return this.connection.server;
  }

  /** The signed-in user; null for an anonymous viewer. */
  get me(): UserId | null {
    return this.connection.user;
  }

  /** The seq up to which the viewer has followed the room; 0 before the first subscription. */
  get seq(): number {
    return this.sequencer.seq ?? 0;
  }

  /** Oldest first, without deleted messages. A message that did not change keeps its identity. */
  get messages(): readonly ViewerMessage[] {
    return this.list.all;
  }

  /** The pinned messages, oldest first, including those that are too old for `messages`. */
  get pins(): readonly ViewerMessage[] {
    return this.list.pins;
  }

  /** The room's custom data, if the room has any and shows it. */
  get custom(): Custom | null {
    return this.roomOptions?.custom ?? null;
  }

  get hasOlder(): boolean {
    return this.list.hasOlder;
  }

  /** Reports that the signed-in user is not reading their chats here. Otherwise this connection holds back pushes to their devices. */
  allowPushes(): Promise<void> {
    return this.rest.request('/v1/push/attention', { method: 'PUT', body: { active: false } });
  }

  /** Connects. After `stop` or a final state, the viewer resumes where it was. */
  start(): void {
    this.connection.start();
  }

  /** Disconnects. Unconfirmed writes reject with `offline`, although they may have been stored. */
  stop(): void {
    this.connection.stop();
  }

  /** Finds out now whether the socket is alive, or skips the delay before the next attempt. In a browser this is automatic. */
  probe(): void {
    this.connection.probe();
  }

  /** Prepends up to 50 messages. Until `trim` is called, the list then holds up to five times `maxMessages`. */
  loadOlder(): Promise<void> {
    return (this.loading ??= this.fetchOlder().finally(() => (this.loading = undefined)));
  }

  /** Shrinks the list to `maxMessages` again. */
  trim(): void {
    this.list.setLimit(this.maxMessages);
    this.changed();
  }

  /**
   * Like `edit`, `delete` and `react`, this needs `getToken` and a first subscription, survives reconnects, and resolves with the event's
   * seq. A refusal rejects with a `RequestError`; with the `reason` `over_budget`, `slow_mode` or `timed_out` it has `retryAfterMs`.
   * To repeat a post after a reload, save a `cmid` and `seq` before the first attempt, and pass that seq as `after` of the repeat.
   */
  post(message: string | OutgoingMessage, options?: AddOptions): Promise<number> {
    return this.write({ post: typeof message === 'string' ? { text: message } : message }, options);
  }

  edit(target: number, text: string): Promise<number> {
    return this.write({ edit: { target, text } });
  }

  delete(target: number): Promise<number> {
    return this.write({ delete: { target } });
  }

  async react(target: number, emoji: string, on: boolean = true): Promise<number> {
    const spelling = on ? emoji : this.list.ownSpelling(target, emoji);
    const seq = await this.write({ react: { target, emoji: spelling, on } });
    if (this.wantsTotals) {
      this.list.addOwn([{ seq: target, emoji: spelling }], on);
      this.changed();
    }
    return seq;
  }

  /** Shows an emoji to the audience without storing it. Calls are summed, up to 10 in each half second, and never retried. */
  async sendFloatingReaction(emoji: string): Promise<void> {
    this.subscribed(true);
    await this.floating.add(emoji);
  }

  /** Reports a message to the moderators. It needs `getToken`. */
  async report(seq: number, category: ReportCategory): Promise<CreatedReport> {
    const { room, access } = this.subscribed(true);
    return this.rest.report(access.viewers, { room, seq, category });
  }

  /** The users whom the signed-in user has blocked. Their messages still arrive, so hide them yourself. */
  async blockedUsers(): Promise<UserId[]> {
    return (await this.rest.request<BlockedUsers>('/v1/me/blocks', { method: 'GET' })).users;
  }

  /** Blocks a user for the signed-in user, in every room. */
  block(user: UserId): Promise<void> {
    return this.rest.request(`/v1/me/blocks/${user}`, { method: 'PUT' });
  }

  /** Undoes `block`. */
  unblock(user: UserId): Promise<void> {
    return this.rest.request(`/v1/me/blocks/${user}`, { method: 'DELETE' });
  }

  /**
   * A link to one of a message's attachments, by its `id`, which works if `roomOptions.show_attachments` is set. Unless the room is open to
   * `anyone`, it contains a token, and expires with the viewer token or after five minutes or more.
   */
  async attachmentUrl(seq: number, file: string, variant: AttachmentVariant = 'original'): Promise<string> {
    const { room, access } = this.subscribed(false);
    return this.rest.attachmentUrl(access.viewers, room, seq, file, variant);
  }

  private async write(act: Act, options?: AddOptions): Promise<number> {
    return this.sender.send(this.subscribed(true).room, act, options);
  }

  private subscribed(needsUser: boolean): { room: RoomId; access: RoomAccess } {
    const { room, access } = this;
    if (!room || !this.connection.running || this.state === 'waiting') {
      throw new RequestError('offline', 'not subscribed; wait for the `live` state');
    }
    if (needsUser && !this.me) throw new RequestError('unauthenticated', 'an anonymous viewer can only read; pass `getToken`');
    return { room, access: access! };
  }

  private onFrame(frame: ServerEvent): void {
    // A signed-in connection also receives the rooms that its user is a member of.
    const room = (Object.values(frame)[0] as { room?: RoomId } | null)?.room;
    if ('snapshot' in frame) this.onSnapshot(frame.snapshot);
    else if ('subscribed' in frame) this.onSubscribed(decodePage(frame.subscribed));
    else if (room !== this.room) return;
    else if ('event' in frame) this.receive([frame.event]);
    else if ('events' in frame) this.receive(frame.events.events);
    else if ('reaction_totals' in frame) this.onTotals(frame.reaction_totals);
    else if ('own_reactions' in frame) this.list.addOwn(frame.own_reactions.own);
    else if ('pinned' in frame) {
      this.list.addNames(frame.pinned.authors);
      this.list.addPin(frame.pinned);
    } else if ('viewer_options' in frame) this.roomOptions = frame.viewer_options.options;
    else if ('authors' in frame) this.list.addNames(frame.authors.authors);
    else if ('viewers' in frame) this.viewers = frame.viewers.count;
    else if ('signal' in frame) return this.onSignal(frame.signal);
    else if ('behind' in frame) return this.connection.subscribe();
    else return;
    this.changed();
    if ((this.sequencer.hasGap || this.backlog.hole || this.pages.truncatedBelow > 0) && !this.filling) void this.fillGap();
  }

  /** Takes what both levels' first frames have in common. Returns false if the subscription must start again. */
  private begin(first: Subscribed | ViewerSnapshot): boolean {
    const replaced = this.installation !== undefined && this.installation !== first.installation;
    this.installation = first.installation;
    if (replaced) {
      this.sequencer.restart();
      this.backlog.clear();
      this.pages.staleBelow = this.pages.truncatedBelow = 0;
      this.list.replace({ from: 1, events: [], marks: [] });
      this.emit('reset', undefined);
      // These events continue a history that this viewer never had.
      if (first.start === 'resumed') {
        this.connection.subscribe();
        return false;
      }
    }
    ({ room: this.room, settings: this.settings, access: this.access, viewers: this.viewers } = first);
    this.roomOptions = 'options' in first ? first.options : null;
    this.list.setUser(this.me);
    this.list.addNames(first.authors);
    return true;
  }

  private onSubscribed(subscribed: Subscribed): void {
    if (!this.begin(subscribed)) return;
    const { start, head } = subscribed;
    const { seq } = this.sequencer;
    if (start === 'resumed') this.receive(subscribed.events);
    else if (seq === undefined || (this.skipAhead && seq < head)) {
      this.sequencer.restart(head);
      this.list.replace(subscribed);
      this.pages.truncatedBelow = !this.wantsTotals && subscribed.marks.length >= FIRST_MARKS_MAX ? head + 1 : 0;
      if (seq !== undefined) this.onReloaded(seq, head);
    }
    // A head below `seq` comes from a node that lags; the sequencer drops the events that it repeats.
    this.sequencer.noteHead(head);
  }

  private onSnapshot(snapshot: ViewerSnapshot): void {
    if (!this.begin(snapshot)) return;
    const { head, from, totals_from } = snapshot;
    const { seq } = this.sequencer;
    const after = seq ?? 0;
    const isReplaced = snapshot.start !== 'resumed' && (seq === undefined || seq < head);
    const missed = decodePage({ events: snapshot.events, marks: [] }).events.filter((event) => event.seq > after);
    // A head below the cursor comes from a node that lags, whose pins may be out of date.
    this.sequencer.restart(Math.max(head, after));
    if (isReplaced) this.list.replace(snapshot);
    for (const event of missed) this.release(event);
    if (head >= after) this.list.replacePins(snapshot.pins, head);
    this.list.addTotals(snapshot.totals, head, this.list.seqsFrom(totals_from));

    const { pages } = this;
    const hasMissedReactions = head - after > missed.length;
    if (isReplaced) pages.staleBelow = 0;
    else if (hasMissedReactions) pages.staleBelow = Math.max(pages.staleBelow, Math.min(totals_from, head + 1));
    clearTimeout(this.refreshTimer);
    if (pages.hasStaleTotals) this.refreshTimer = setTimeout(() => void this.refreshTotals(), Math.random() * REFRESH_SPREAD_MS);

    if (!isReplaced || seq === undefined) return;
    this.onReloaded(seq, head);
    if (this.skipAhead) return;
    if (from > seq + 1 && (this.hasListener('message') || this.hasListener('event'))) this.backlog.add({ after: seq, before: from });
    for (const { event } of snapshot.messages) if (event.seq > seq) this.backlog.add(event);
    this.deliver();
  }

  private onReloaded(seq: number, head: number): void {
    this.emit('reloaded', undefined);
    if (this.skipAhead) this.emit('skipped', { from: seq + 1, to: head });
  }

  private receive(events: readonly Event[]): void {
    if (!this.wantsTotals) {
      for (const event of this.sequencer.accept(events)) this.release(event);
      return;
    }
    for (const event of events) {
      // A member also gets the room's `react` events, whose seqs `reaction_totals` accounts for.
      if (!isReaction(event) && event.seq > (this.sequencer.seq ?? 0) && this.advance(event.seq, event.seq)) this.release(event);
    }
  }

  private onTotals({ from, to, totals }: ReactionTotals): void {
    if (this.advance(from, to)) this.list.addTotals(totals, to);
  }

  /** Moves the cursor over a range of seqs. If that would leave a gap, it subscribes again instead and returns false. */
  private advance(from: number, to: number): boolean {
    const { seq } = this.sequencer;
    if (seq === undefined || from > seq + 1) {
      this.connection.subscribe();
      return false;
    }
    this.sequencer.restart(Math.max(seq, to));
    return true;
  }

  private onSignal({ user, kind, data }: ServerSignal): void {
    // A member also gets other members' signals, which can have any kind.
    if (user !== SYSTEM_USER) return;
    if (kind === 'floating_reactions') this.emit('floatingReactions', (JSON.parse(data) as { counts: FloatingCounts }).counts);
    else if (kind.startsWith('app.')) this.emit('signal', { kind, data });
  }

  private release(event: Event): void {
    const { body } = event;
    if (typeof body !== 'string') {
      if ('settings' in body) this.settings = body.settings;
      else if ('access_changed' in body) this.access = body.access_changed;
      else if ('room_deleted' in body) this.list.replace({ from: 1, events: [], marks: [] });
    }
    this.list.apply(event);
    this.pages.onEvent(event);
    if (event.user === this.me) this.sender.confirm(event);
    this.emit('applied', event);
    this.backlog.add(event);
    this.deliver();
  }

  private deliver(): void {
    if (this.backlog.hole) return;
    for (const event of this.backlog.take()) {
      this.emit('event', event);
      const message = chatMessageOf(event);
      if (message) this.emit('message', message);
    }
  }

  /** Fetches what was missed until the live events follow on. History has no names, so those are fetched afterwards. */
  private async fillGap(): Promise<void> {
    this.filling = true;
    for (let failures = 0, namedFrom = Infinity; this.state === 'live';) {
      const { hole } = this.backlog;
      const unnamed = this.list.newestUnnamed(namedFrom);
      try {
        if (hole) await this.fillHole(hole);
        else if (this.sequencer.hasGap) await this.fetchMissed();
        else if (this.pages.truncatedBelow > 0) await this.pages.loadReactions(this.sequencer.seq ?? 0);
        else if (unnamed === undefined || this.wantsTotals) break;
        else namedFrom = Math.min(unnamed, (await this.pages.fetch(unnamed + 1)).from);
        failures = 0;
        this.changed();
      } catch (error) {
        const retryAfterMs = error instanceof RequestError ? error.retryAfterMs : undefined;
        if (this.state !== 'live') break;
        this.emit('error', error as Error);
        await new Promise((resolve) => setTimeout(resolve, Math.max(retryAfterMs ?? 0, backoff(failures++, Math.random()))));
      }
    }
    this.filling = false;
  }

  private async fillHole(hole: Hole): Promise<void> {
    const { from, events } = await this.pages.fetch(hole.before);
    if (from >= hole.before) throw new RequestError('unavailable', 'the missed messages are not readable yet');
    this.backlog.fill(hole, from, events);
    this.deliver();
  }

  private async fetchMissed(): Promise<void> {
    const after = this.sequencer.seq;
    const query = { room: this.room, after, limit: PAGE_MAX, totals: true };
    const response = await withTotalsIfKnown(query, (each) => this.connection.request('history', each));
    if ('history' in response) this.receive(response.history.events);
    if (this.sequencer.seq === after) throw new RequestError('unavailable', 'the missed events are not readable yet');
  }

  private async fetchOlder(): Promise<void> {
    if (!this.hasOlder) return;
    this.list.setLimit(SCROLLBACK_FACTOR * this.maxMessages);
    await this.pages.fetch(this.list.from, OLDER_PAGE);
    this.changed();
  }

  /** After a failure, the next snapshot tries again. */
  private async refreshTotals(): Promise<void> {
    try {
      await this.pages.refreshTotals();
    } catch (error) {
      if (this.state === 'live') this.emit('error', error as Error);
    }
    this.changed();
  }

  private changed(): void {
    this.emit('change', undefined);
  }
}
