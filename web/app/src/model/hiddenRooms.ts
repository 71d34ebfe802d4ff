// Keeps message requests out of the store, so that no ordinary screen lists, counts or opens them.

import { watchSignal, type Client, type RoomId, type RoomRequest, type RoomRequests } from '@hubbub/sdk';
import { create } from 'zustand';
import { getApp } from './state';

const CACHE_KEY = 'hubbub.requests';
const RETRY_MS = 5_000;

type Requests = Readonly<Record<RoomId, RoomRequest>>;

function cached(): Requests {
  try {
    return { ...(JSON.parse(localStorage.getItem(CACHE_KEY) ?? '{}') as Requests) };
  } catch {
    return {};
  }
}

/** Pending requests and declined direct rooms, newest first. They are cached because the rooms are. */
export const useRequests = create<Requests>(cached);

export class HiddenRooms {
  /** Declined or deleted rooms that the server has not yet removed the user from. */
  private readonly leaving = new Set<RoomId>();
  private refreshing = false;
  private latest = 0;
  private retry?: ReturnType<typeof setTimeout>;
  private readonly client: Client;
  private readonly onChange: () => void;

  /** Must subscribe to `ready` before anything that fills the store. `onChange` runs when `has` may answer differently. */
  constructor(client: Client, onChange: () => void) {
    this.client = client;
    this.onChange = onChange;
    client.isConcealed = (room) => this.has(room);
    client.rooms.on('removed', (room) => this.leaving.delete(room));
    client.rooms.on('live', ({ room, body }) => {
      if (typeof body !== 'string' && 'room_deleted' in body) this.dismiss(room);
    });
    client.on('ready', () => void this.refresh());
    watchSignal(client, 'requests', () => void this.refresh());
  }

  /** A room can arrive before the list that names it, so new rooms wait while the list loads. */
  has(room: RoomId): boolean {
    return this.leaving.has(room) || this.requestFor(room) !== undefined || (this.refreshing && !getApp().rooms[room]);
  }

  /** A workspace's request stands for its channels. */
  requestFor(room: RoomId): RoomRequest | undefined {
    const requests = useRequests.getState();
    return requests[this.client.rooms.all.get(room)?.state.settings.workspace ?? ''] ?? requests[room];
  }

  /** Hides a room and its channels until the server has removed the user from each. */
  dismiss(room: RoomId): void {
    for (const id of this.withChannels(room)) this.leaving.add(id);
    this.onChange();
  }

  /** Dismisses the room first, because its request can leave the list before `decline` resolves. A failure restores it. */
  async dismissDuring(room: RoomId, decline: () => Promise<void>): Promise<void> {
    this.dismiss(room);
    try {
      await decline();
    } catch (error) {
      for (const id of this.withChannels(room)) this.leaving.delete(id);
      this.onChange();
      throw error;
    }
  }

  private withChannels(room: RoomId): RoomId[] {
    return [...this.client.rooms.all].flatMap(([id, { state }]) => (id === room || state.settings.workspace === room ? id : []));
  }

  /** Never rejects. After a failure the previous list applies until a retry succeeds, so that the chat stays usable. */
  async refresh(): Promise<void> {
    const turn = ++this.latest;
    clearTimeout(this.retry);
    this.refreshing = true;
    const response = await this.client.auth.ask<RoomRequests>('/v1/me/requests').catch(() => undefined);
    if (turn !== this.latest) return;
    this.refreshing = false;
    if (response) store(Object.fromEntries(response.requests.map((request) => [request.room, request])));
    else this.retry = setTimeout(() => this.client.connection.state === 'open' && void this.refresh(), RETRY_MS);
    this.onChange();
  }

  /** For sign-out. */
  clear(): void {
    this.latest++;
    this.refreshing = false;
    this.leaving.clear();
    store({});
  }
}

function store(requests: Requests): void {
  useRequests.setState(requests, true);
  if (Object.keys(requests).length > 0) localStorage.setItem(CACHE_KEY, JSON.stringify(requests));
  else localStorage.removeItem(CACHE_KEY);
}
