// Follows text that streams as signals in one room. Signals can be lost, so a gap, a reconnect or silence reloads the text.

import type { Client } from './client';
import { SYSTEM_USER } from './events';
import type { RoomId, ServerEvent } from './types';

const SILENCE_MS = 3_000;

interface Live {
  id: string;
  room: RoomId;
  version: number;
  text: string;
  outcome?: string | null;
}

interface LiveSource<Item> {
  signal: string;
  load: () => Promise<Item[]>;
  /** Combines loaded items with those known before. By default the loaded ones replace them. */
  merge?: (loaded: Item[], known: Item[]) => Item[];
  /** Whether an item stays when another one changes. */
  keeps: (item: Item, update: Item) => boolean;
  /** Also gets items that have ended. */
  onChange: (items: Item[]) => void;
}

export class LiveWatcher<Item extends Live> {
  private readonly room: RoomId;
  private readonly source: LiveSource<Item>;
  private readonly unsubscribe: (() => void)[];
  private items: Item[] = [];
  /** The signals received since the running reload began; null if none is running. */
  private received: Item[] | null = null;
  private mustReload = false;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isClosed = false;

  constructor(client: Client, room: RoomId, source: LiveSource<Item>) {
    this.room = room;
    this.source = source;
    this.unsubscribe = [client.on('ready', () => void this.reload()), client.on('said', (event) => this.receive(event))];
    void this.reload();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
    for (const stop of this.unsubscribe) stop();
  }

  private receive(event: ServerEvent): void {
    if (!('signal' in event) || event.signal.user !== SYSTEM_USER || event.signal.kind !== this.source.signal) return;
    const update = JSON.parse(event.signal.data) as Item;
    if (update.room !== this.room) return;
    this.received?.push(update);
    if (this.apply(update)) this.publish();
    else if (!this.received) void this.reload();
  }

  /** Returns false if an earlier signal is missing. Version 0 starts an item over. */
  private apply(update: Item): boolean {
    const known = update.version === 0 ? undefined : this.items.find(({ id }) => id === update.id);
    if (known && update.version <= known.version) return true;
    if (update.version !== (known ? known.version + 1 : 0)) return false;
    const next = { ...update, text: (known?.text ?? '') + update.text };
    const kept = this.items.filter((item) => item === known || (item.id !== update.id && this.source.keeps(item, update)));
    this.items = known ? kept.map((item) => (item === known ? next : item)) : [...kept, next];
    return true;
  }

  private async reload(): Promise<void> {
    this.mustReload = true;
    if (this.received || this.isClosed) return;
    const received: Item[] = (this.received = []);
    this.mustReload = false;
    try {
      const loaded = await this.source.load();
      this.items = this.source.merge?.(loaded, this.items) ?? loaded;
      for (const update of received) if (!this.apply(update)) this.mustReload = true;
    } catch (error) {
      if ((error as { code?: string }).code === 'not_found') this.items = [];
      else this.mustReload = true;
    }
    this.received = null;
    this.publish();
  }

  private publish(): void {
    if (this.isClosed) return;
    clearTimeout(this.timer);
    if (this.mustReload || this.items.some(({ outcome }) => !outcome)) this.timer = setTimeout(() => void this.reload(), SILENCE_MS);
    this.source.onChange(this.items);
  }
}
