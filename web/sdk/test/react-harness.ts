// Renders hooks without a DOM, over a real client whose socket is a scripted server. Time is simulated.

import { act, createElement, StrictMode, type ReactElement } from 'react';
import { create } from 'react-test-renderer';
import { onTestFinished, vi } from 'vitest';
import { Client, LIMITS, type Event, type EventBody, type HistoryQuery, type RoomState } from '../src';
import { HubbubProvider } from '../src/react';
import { page, ROOM, user } from './world';

// The second flag selects React Native's test set-up, in which the test renderer is supported.
Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true, IS_REACT_NATIVE_TEST_ENVIRONMENT: true });

export const OTHER_ROOM = ROOM.replace(/aaaa$/, 'bbbb');
export const [ME, ANN, BOB] = [user(0), user(1), user(2)];

type Request = HistoryQuery & { id: number; room: string; cmid: string; text: string; rooms: string[]; users: string[] };

/** Runs `action`, then lets `ms` pass and React render. The default outlasts the hooks' batching. */
export async function step(action: () => unknown = () => {}, ms: number = 100): Promise<void> {
  await act(async () => {
    action();
    await vi.advanceTimersByTimeAsync(0);
  });
  await act(() => vi.advanceTimersByTimeAsync(ms));
}

export class FakeServer {
  readonly client: Client;
  readonly journals = new Map<string, Event[]>();
  /** While set, `history` is refused with this code. */
  historyError?: string;
  openSockets = 0;
  /** Stands in for the global `fetch`. By default, no room has uncounted messages. */
  readonly fetch = vi.fn(async (_url: string) => Response.json({ rooms: [] }));
  private readonly frames: Record<string, Request>[] = [];
  private socket?: WebSocket;

  constructor() {
    vi.useFakeTimers();
    vi.stubGlobal('fetch', this.fetch);
    onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
    this.client = new Client({ base: 'http://node', open: () => this.accept() });
    vi.spyOn(this.client.auth, 'access').mockResolvedValue('token');
    for (const room of [ROOM, OTHER_ROOM]) this.store({ created: { kind: 'group', settings: {}, members: [] } }, { room });
  }

  /** The requests of one type that the client has sent. */
  requests(type: string): Request[] {
    return this.frames.flatMap((frame) => frame[type] ?? []);
  }

  push(frame: object): void {
    this.socket?.onmessage?.({ data: JSON.stringify(frame) } as MessageEvent);
  }

  disconnect(code: number = 1006): void {
    this.socket?.onclose?.({ code } as CloseEvent);
  }

  /** Appends an event without delivering it. */
  store(body: EventBody, { room = ROOM, ...fields }: Partial<Event> = {}): Event {
    const journal = this.journals.get(room) ?? [];
    const seq = journal.length + 1;
    const ordinal = (journal.at(-1)?.ordinal ?? 0) + (body !== 'erased' && 'message' in body ? 1 : 0);
    const at = [...this.journals.values()].reduce((sum, { length }) => sum + length, 1);
    const event = { room, seq, ordinal, at, user: ANN, cmid: `cmid-${seq}`, body, ...fields };
    journal.push(event);
    this.journals.set(room, journal);
    return event;
  }

  /** Stores messages whose texts are their seqs. */
  storeMessages(count: number): void {
    for (let n = 0; n < count; n++) this.store({ message: { text: String(this.journals.get(ROOM)!.length + 1) } });
  }

  publish(body: EventBody, fields: Partial<Event> = {}): void {
    this.push({ event: this.store(body, fields) });
  }

  refuse({ id }: Request, code: string): void {
    this.push({ error: { id, code, message: 'refused' } });
  }

  state(room: string): RoomState {
    const { seq: head, ordinal, at } = this.journals.get(room)!.at(-1)!;
    return { room, kind: 'group', settings: {}, role: 'member', head, ordinal, at, read_seq: 0, read_ordinal: 0, members: 3 };
  }

  private accept(): WebSocket {
    this.openSockets++;
    const send = (text: string): void => {
      const frame = JSON.parse(text) as Record<string, Request>;
      this.frames.push(frame);
      queueMicrotask(() => this.respond(frame));
    };
    const socket = { readyState: 1, send, close: () => this.openSockets-- } as unknown as WebSocket;
    queueMicrotask(() => socket.onopen?.({} as never));
    return (this.socket = socket);
  }

  /** Ordered requests are left for the test to answer. */
  private respond({ hello, history, watch, read, ping }: Record<string, Request>): void {
    const acknowledged = watch ?? read;
    if (acknowledged) this.push({ ok: { id: acknowledged.id } });
    if (ping) this.push({ pong: { id: ping.id } });
    if (history && this.historyError) this.refuse(history, this.historyError);
    else if (history) {
      const { id, room, before, after, limit = 50 } = history;
      const journal = this.journals.get(room)!;
      const to = Math.min(journal.length, after === undefined ? (before ?? Infinity) - 1 : after + limit);
      const from = after === undefined ? Math.max(1, to - limit + 1) : after + 1;
      this.push({ history: { ...page(journal, from, to, journal.length), id, room } });
    }
    if (!hello) return;
    const limits = { requests_in_flight_max: 16, watch_max: LIMITS.WATCH_MAX };
    const rooms = [...this.journals.keys()].map((room) => this.state(room));
    this.push({ ready: { level: 6, user: ME, installation: 'i', now: Date.now(), heartbeat_ms: 60_000, limits, rooms } });
  }
}

export interface Rendered<T> {
  /** What the hook returned in each render. */
  readonly results: T[];
  readonly current: T;
  /** Renders again with another hook call. */
  update(useHook: () => T): Promise<void>;
  unmount(): Promise<void>;
}

/** Renders a hook in StrictMode; inside a provider if there is a `client`. */
export async function renderHook<T>(client: Client | null, useHook: () => T): Promise<Rendered<T>> {
  const results: T[] = [];
  function Probe({ useValue }: { useValue: () => T }): null {
    results.push(useValue());
    return null;
  }
  const tree = (useValue: () => T): ReactElement => {
    const probe = createElement(Probe, { useValue });
    return createElement(StrictMode, null, client ? createElement(HubbubProvider, { client }, probe) : probe);
  };
  const options = { unstable_isConcurrent: true, createNodeMock: () => null };
  const renderer = await act(async () => create(tree(useHook), options));
  await step();
  const unmount = (): Promise<void> => step(() => renderer.unmount());
  onTestFinished(unmount);
  return {
    results,
    get current() {
      return results.at(-1)!;
    },
    update: (useNext) => step(() => renderer.update(tree(useNext))),
    unmount,
  };
}
