// Replays the trace that the load harness replays too, so that its virtual users keep sending what this client sends.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { RoomState } from '../src';
import { advance, newClient } from './fake-client';
import { FakeServer, ME, OTHER } from './fake-server';

const ROOMS = ['0', '1'];
/** Frames that belong to the connection, whatever the user does. */
const IGNORED = ['hello', 'ping', 'rpc'];

type Frame = Record<string, { id?: number; room?: string; seq?: number; on?: boolean }>;

/** A socket without latency, which opens only when the trace says so. */
class TraceSocket {
  onopen?: () => void;
  onmessage?: (message: { data: string }) => void;
  onclose?: (close: { code: number }) => void;
  readyState = 1;
  send: (text: string) => void = () => undefined;

  close(): void {
    this.readyState = 3;
  }

  receive(frame: unknown): void {
    this.onmessage?.({ data: JSON.stringify(frame) });
  }
}

test('the client sends what the load harness sends', async () => {
  const text = readFileSync(new URL('../../../loadtest/tests/sdk.trace', import.meta.url), 'utf8');
  const trace = text.split('\n').filter((line) => line && !line.startsWith('#'));
  const server = new FakeServer();
  for (const room of ROOMS) server.create(room);
  const sent: string[] = [];
  let started = 0;
  let socket = new TraceSocket();

  const open = (): WebSocket => {
    socket = new TraceSocket();
    socket.send = (data) => {
      const [name, { id, room, seq, on }] = Object.entries(JSON.parse(data) as Frame)[0]!;
      if (!IGNORED.includes(name)) sent.push(`${Date.now() - started} -> ${name} ${room} ${seq ?? on}`);
      if (name === 'read') queueMicrotask(() => socket.receive({ ok: { id } }));
    };
    return socket as unknown as WebSocket;
  };
  const client = newClient(server, { open });
  const headOf = (room: string) => server.eventsOf(room).at(-1)!;
  const stateOf = (room: string, read_seq: number): RoomState => {
    const { seq: head, ordinal, at } = headOf(room);
    return { room, kind: 'group', settings: {}, role: 'member', head, ordinal, at, read_seq, read_ordinal: 0, members: 2 };
  };
  const connect = async (markers: number[]): Promise<void> => {
    client.connection.probe();
    await advance(0);
    socket.onopen?.();
    await advance(0);
    const rooms = ROOMS.map((room, index) => stateOf(room, markers[index]!));
    const limits = { requests_in_flight_max: 16 };
    socket.receive({ ready: { level: 6, user: ME, installation: 'first', now: Date.now(), heartbeat_ms: 600_000, limits, rooms } });
  };
  client.start();
  await connect([0, 0]);
  for (const room of ROOMS) client.rooms.hear({ history: { id: 0, ...server.page({ room }) } });
  started = Date.now();

  for (const line of trace.filter((each) => !each.includes('->'))) {
    const [ms, input, ...rest] = line.split(' ');
    const room = rest[0]!;
    await advance(started + Number(ms) - Date.now());
    if (input === 'event' || input === 'own') {
      socket.receive({ event: server.append(room, { message: { text: 'hello' } }, input === 'own' ? ME : OTHER) });
    } else if (input === 'read') client.read(room, headOf(room).seq, headOf(room).ordinal);
    else if (input === 'key' || input === 'send') client.typing(room, input === 'key');
    else if (input === 'offline') socket.onclose?.({ code: 1006 });
    else if (input === 'ready') await connect(rest.map(Number));
    else throw new Error(`unknown input: ${line}`);
  }
  await advance(20_000);
  expect(sent).toEqual(trace.filter((line) => line.includes('->')));
});
