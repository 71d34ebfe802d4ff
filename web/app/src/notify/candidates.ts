// Finds the new messages that are worth asking the server about. Only the server decides whether one alerts.

import { messageOf, SYSTEM_USER, type ActivityItem, type Event } from '@hubbub/sdk';
import { isAnnouncement } from '../documents/announcement';
import type { Engine } from '../model/engine';
import { getApp } from '../model/state';
import { threadOnlyRoot } from '../model/threads';
import { activeViews } from './activeView';
import { announce, viewOf, type Candidate } from './alert';
import { currentPreferences, inheritedLevel } from './preferences';

/** In a flood, the oldest candidates are dropped. */
const WAITING_MAX = 20;

export class Candidates {
  private waiting: Candidate[] = [];
  private isAsking = false;
  /** The unread inbox entries at the last listing. Undefined before a connection's first listing, whose entries are not new. */
  private listed: Set<string> | undefined;

  constructor(private readonly engine: Engine) {}

  onConnected(): void {
    this.listed = undefined;
  }

  /** The inbox has the messages that address the user: mentions, keywords, replies and followed threads. */
  onInbox(unread: readonly ActivityItem[]): void {
    const messages = unread.filter(({ kind }) => kind !== 'reaction');
    const keyOf = ({ room, seq }: ActivityItem): string => `${room}/${seq}`;
    for (const item of messages.toReversed()) if (this.listed?.has(keyOf(item)) === false) this.add(item);
    this.listed = new Set(messages.map(keyOf));
  }

  /** Any other message can alert only where the level is `all`. */
  onEvent(event: Event): void {
    const message = messageOf(event);
    const room = this.engine.client.rooms.all.get(event.room);
    const preferences = currentPreferences();
    if (!message || !room || !preferences || event.user === getApp().me || message.origin || message.silent) return;
    // Calls have their own alert, and a document's announcement has none.
    if (event.user === SYSTEM_USER && (message.custom?.call || isAnnouncement(message))) return;
    if (activeViews()?.includes(viewOf(event.room, threadOnlyRoot(event)))) return;
    const own = preferences.rooms.find((each) => each.room === event.room);
    const roomLevel = own && own.level !== 'default' ? own.level : inheritedLevel(preferences, room.state.kind);
    const thread = preferences.threads.find((each) => each.room === event.room && each.root === message.thread?.root);
    if (thread?.level === 'all' || (roomLevel === 'all' && !own?.muted)) this.add(event);
  }

  private add({ room, seq, at }: Candidate): void {
    this.waiting = [...this.waiting, { room, seq, at }].slice(-WAITING_MAX);
    if (!this.isAsking) void this.askAll();
  }

  private async askAll(): Promise<void> {
    const { client } = this.engine;
    this.isAsking = true;
    for (let next = this.waiting.shift(); next; next = this.waiting.shift()) {
      // If an alert fails, the unread badge still shows the message.
      if (client.rooms.all.has(next.room)) await announce(client, next).catch(() => undefined);
    }
    this.isAsking = false;
  }
}
