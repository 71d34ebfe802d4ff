// Follows one open room without joining it: its recent messages at once, then every event once and in order.

import { backoff } from '../backoff';
import { chatMessageOf, type ChatMessage } from '../chat-message';
import { RequestError } from '../codes';
import { Emitter } from '../emitter';
import { decodePage } from '../events';
import { targetOf } from '../marks';
import type { Act, Event, MessagePage, OutgoingMessage, RoomAccess, RoomId, RoomSettings, ServerEvent, Subscribed, UserId } from '../types';
import { ViewerConnection, type ViewerConnectionOptions, type ViewerState } from './connection';
import { MessageList, type ViewerMessage } from './messages';
import { Sender } from './sender';
import { Sequencer } from './sequencer';

export interface RoomViewerOptions extends ViewerConnectionOptions {
  /** After a gap that is too long to resume, jump to the recent messages and emit `skipped`. By default the gap is fetched. */
  skipAhead?: boolean;
  /** How many messages to keep. Defaults to 200. */
  maxMessages?: number;
}

export interface RoomViewerEvents {
  /** A property of the viewer changed. A busy room emits this often: render once per animation frame. */
  change: undefined;
  /** Every event after the first subscription, once and in order. The recent messages before it are only in `messages`. */
  event: Event;
  /** The messages among `event`. */
  message: ChatMessage;
  /** A token callback or a fetch of missed events failed, WebSockets are blocked, or the connection was evicted. The viewer retries, unless its state becomes final. */
  error: Error;
  state: ViewerState;
  /** Only with `skipAhead`: the events in this range, both ends included, are not emitted. */
  skipped: { from: number; to: number };
  /** The server has a different data set, for example after a restore. Messages and seqs start again. */
  reset: undefined;
}

const OLDER_PAGE = 50;
const HISTORY_PAGE = 200;
/** `loadOlder` lets the list grow to this multiple of `maxMessages`. */
const SCROLLBACK_FACTOR = 5;

export class RoomViewer extends Emitter<RoomViewerEvents> {
  /** This and the next three are set by the first subscription. */
  room: RoomId | null = null;
  settings: RoomSettings | null = null;
  access: RoomAccess | null = null;
  /** How many connections view the room, on all nodes. */
  viewers = 0;
  private readonly skipAhead: boolean;
  private readonly maxMessages: number;
  private readonly connection: ViewerConnection;
  private readonly sender: Sender;
  private readonly list: MessageList;
  private readonly sequencer = new Sequencer();
  private installation?: string;
  private filling = false;
  private loading?: Promise<void>;
  /** Changes to messages that arrive while an older page is in flight, and that the page may lack. */
  private lateMarks?: Event[];

  constructor(options: RoomViewerOptions) {
    super();
    this.skipAhead = options.skipAhead ?? false;
    this.maxMessages = options.maxMessages ?? 200;
    this.list = new MessageList(this.maxMessages);
    this.connection = new ViewerConnection(options, () => this.sequencer.seq);
    this.sender = new Sender(this.connection, () => this.sequencer.seq ?? 0);
    this.connection.on('frame', (frame) => this.onFrame(frame));
    this.connection.on('error', (error) => this.emit('error', error));
    this.connection.on('state', (state) => {
      this.emit('state', state);
      this.changed();
    });
  }

  get state(): ViewerState {
    return this.connection.state;
  }

  /** The signed-in user; null for an anonymous viewer. */
  get me(): UserId | null {
    return this.connection.user;
  }

  /** Oldest first, without deleted messages. A message that did not change keeps its identity. */
  get messages(): readonly ViewerMessage[] {
    return this.list.all;
  }

  get hasOlder(): boolean {
    return this.list.hasOlder;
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
    return (this.loading ??= this.fetchOlder().finally(() => (this.loading = this.lateMarks = undefined)));
  }

  /** Shrinks the list to `maxMessages` again. */
  trim(): void {
    this.list.setLimit(this.maxMessages);
    this.changed();
  }

  /**
   * Like `edit`, `delete` and `react`, this needs `getToken` and a first subscription, survives reconnects, and resolves with the event's
   * seq. A refusal rejects with a `RequestError`; under slow mode or a timeout it has `retryAfterMs`.
   */
  post(message: string | OutgoingMessage): Promise<number> {
    return this.write({ post: typeof message === 'string' ? { text: message } : message });
  }

  edit(target: number, text: string): Promise<number> {
    return this.write({ edit: { target, text } });
  }

  delete(target: number): Promise<number> {
    return this.write({ delete: { target } });
  }

  react(target: number, emoji: string, on: boolean = true): Promise<number> {
    return this.write({ react: { target, emoji, on } });
  }

  private async write(act: Act): Promise<number> {
    if (!this.room || !this.connection.running) throw new RequestError('offline', 'not subscribed; wait for the `live` state');
    if (!this.me) throw new RequestError('unauthenticated', 'an anonymous viewer can only read; pass `getToken`');
    return this.sender.send(this.room, act);
  }

  private onFrame(frame: ServerEvent): void {
    // A signed-in connection also receives the rooms that its user is a member of.
    const room = (Object.values(frame)[0] as { room?: RoomId } | null)?.room;
    if ('subscribed' in frame) this.onSubscribed(decodePage(frame.subscribed));
    else if (room !== this.room) return;
    else if ('event' in frame) this.release([frame.event]);
    else if ('events' in frame) this.release(frame.events.events);
    else if ('authors' in frame) this.list.addNames(frame.authors.authors);
    else if ('viewers' in frame) this.viewers = frame.viewers.count;
    else if ('behind' in frame) return this.connection.subscribe();
    else return;
    this.changed();
    if (this.sequencer.hasGap && !this.filling) void this.fillGap();
  }

  private onSubscribed(subscribed: Subscribed): void {
    const { start, head, installation } = subscribed;
    const replaced = this.installation !== undefined && this.installation !== installation;
    this.installation = installation;
    if (replaced) {
      this.sequencer.restart();
      this.list.replace({ from: 1, events: [], marks: [] });
      this.emit('reset', undefined);
      // These events continue a history that this viewer never had.
      if (start === 'resumed') return this.connection.subscribe();
    }
    ({ room: this.room, settings: this.settings, access: this.access, viewers: this.viewers } = subscribed);
    this.list.addNames(subscribed.authors);
    const { seq } = this.sequencer;
    if (start === 'resumed') this.release(subscribed.events);
    else if (seq === undefined || (this.skipAhead && seq < head)) {
      this.sequencer.restart(head);
      this.list.replace(subscribed);
      if (seq !== undefined) this.emit('skipped', { from: seq + 1, to: head });
    }
    // A head below `seq` comes from a node that lags; the sequencer drops the events that it repeats.
    this.sequencer.noteHead(head);
  }

  private release(events: readonly Event[]): void {
    for (const event of this.sequencer.accept(events)) {
      const { body } = event;
      if (typeof body !== 'string') {
        if ('settings' in body) this.settings = body.settings;
        else if ('access_changed' in body) this.access = body.access_changed;
        else if ('room_deleted' in body) this.list.replace({ from: 1, events: [], marks: [] });
      }
      this.list.apply(event);
      if (targetOf(event) !== null) this.lateMarks?.push(event);
      if (event.user === this.me) this.sender.confirm(event);
      this.emit('event', event);
      const message = chatMessageOf(event);
      if (message) this.emit('message', message);
    }
  }

  /** Pages through history until the live events follow on. History has no names, so those are fetched afterwards. */
  private async fillGap(): Promise<void> {
    this.filling = true;
    for (let failures = 0, namedFrom = Infinity; this.state === 'live';) {
      const unnamed = this.list.newestUnnamed(namedFrom);
      try {
        if (this.sequencer.hasGap) await this.fetchMissed();
        else if (unnamed === undefined) break;
        else namedFrom = Math.min(unnamed, (await this.fetchMessages(unnamed + 1, HISTORY_PAGE)).from);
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

  private async fetchMissed(): Promise<void> {
    const after = this.sequencer.seq;
    const response = await this.connection.request('history', { room: this.room, after, limit: HISTORY_PAGE });
    if ('history' in response) this.release(response.history.events);
    if (this.sequencer.seq === after) throw new RequestError('unavailable', 'the missed events are not readable yet');
  }

  private async fetchMessages(before: number, limit: number): Promise<MessagePage> {
    const response = await this.connection.request('messages', { room: this.room, before, limit });
    if (!('messages' in response)) throw new RequestError('bad_answer', 'unexpected response to messages');
    this.list.addNames(response.messages.authors);
    return decodePage(response.messages);
  }

  private async fetchOlder(): Promise<void> {
    if (!this.hasOlder) return;
    const before = this.list.from;
    const lateMarks: Event[] = (this.lateMarks = []);
    this.list.setLimit(SCROLLBACK_FACTOR * this.maxMessages);
    const page = await this.fetchMessages(before, OLDER_PAGE);
    // If the list has moved on meanwhile, the page would leave a hole.
    if (this.list.from === before) this.list.prepend({ ...page, marks: [...page.marks, ...lateMarks] });
    this.changed();
  }

  private changed(): void {
    this.emit('change', undefined);
  }
}
