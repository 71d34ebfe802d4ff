// A client with `share` but without `link`, which imports `SharedLink` when it starts.

import { expect, onTestFinished, test, vi } from 'vitest';
import { Client, type ConnectionState } from '../src';
import { ROOM, user } from './world';

function twoPages() {
  const listeners: ((message: unknown) => void)[] = [];
  const createPage = (own: number) => {
    const socket = { send: vi.fn<(text: string) => void>() };
    const open = vi.fn<() => WebSocket>(() => socket as unknown as WebSocket);
    const post = (message: unknown): void => listeners[1 - own]?.(message);
    const client = new Client({ base: '', open, share: { channel: { post, listen: (listener) => (listeners[own] = listener) } } });
    vi.spyOn(client.auth, 'access').mockResolvedValue('token');
    onTestFinished(() => client.stop());
    return { client, open, send: socket.send, socket: socket as unknown as WebSocket };
  };
  return [createPage(0), createPage(1)] as const;
}

test('calls before the import take effect after it, and a follower then uses the socket of its leader', async () => {
  const [leader, follower] = twoPages();
  const states: ConnectionState[] = [];
  follower.client.connection.on('state', (state) => states.push(state));
  leader.client.shared!.lead();
  follower.client.shared!.lead();
  follower.client.shared!.follow();
  for (const { client } of [leader, follower, follower]) client.start();
  await expect(follower.client.rpc(ROOM, 'early', {})).rejects.toMatchObject({ code: 'offline' });

  await vi.waitFor(() => leader.socket.onopen!({} as never));
  const ready = { level: 4, user: user(0), installation: 'i', heartbeat_ms: 60_000, limits: { requests_in_flight_max: 16 }, rooms: [] };
  leader.socket.onmessage!({ data: JSON.stringify({ ready }) } as never);
  await vi.waitFor(() => expect(follower.client.rooms.me).toBe(user(0)));
  follower.client.typing(ROOM, true);
  expect(leader.send).toHaveBeenLastCalledWith(JSON.stringify({ typing: { room: ROOM, on: true } }));
  expect([states, follower.client.connection.state, follower.open.mock.calls]).toEqual([['connecting', 'open'], 'open', []]);
});

test('a client that is stopped during the import does not connect', async () => {
  const [{ client, open }] = twoPages();
  client.shared!.lead();
  client.start();
  client.stop();
  await vi.dynamicImportSettled();
  expect([client.connection.state, open.mock.calls]).toEqual(['idle', []]);
  client.start();
  expect(client.connection.state).toBe('connecting');
});
