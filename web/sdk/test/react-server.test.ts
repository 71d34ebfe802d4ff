// The hooks in server rendering. React allows only one test or server renderer per context, so this has its own file.

import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, test, vi } from 'vitest';
import {
  HubbubProvider,
  useConnection,
  useDisplayName,
  useMessages,
  usePresence,
  useRoom,
  useRooms,
  useRoomViewer,
  useTotalUnread,
  useTyping,
} from '../src/react';
import { RoomViewer } from '../src/viewer';
import { ANN, FakeServer, step } from './react-harness';
import { ROOM } from './world';

test('server rendering opens no socket, and gives the initial state even for a connected client', async () => {
  const server = new FakeServer();
  const open = vi.fn<() => WebSocket>();
  const viewer = new RoomViewer({ url: 'http://node', room: ROOM, open });
  function Page(): string {
    const values = [useConnection().state, useRooms().length, useRoom(ROOM)?.id, useTotalUnread(), useMessages(ROOM).loading];
    return [...values, useTyping(ROOM).count, usePresence(ANN)?.status, useDisplayName(ANN), useRoomViewer(viewer).state].join();
  }
  const render = (): string => renderToString(createElement(HubbubProvider, { client: server.client }, createElement(Page)));
  expect(render()).toBe('idle,0,,0,true,0,,,idle');
  await step(undefined, 1_000);
  expect([server.openSockets, open.mock.calls.length]).toEqual([0, 0]);
  await step(() => server.client.start());
  expect(server.client.rooms.all.size).toBe(2);
  expect(render()).toBe('idle,0,,0,true,0,,,idle');
});

test('a missing provider or client is named in the error', () => {
  expect(() => renderToString(createElement(() => useTotalUnread()))).toThrow('inside <HubbubProvider>');
  expect(() => renderToString(createElement(HubbubProvider))).toThrow('needs a `client`');
});
