// The hook for a user's rights, over a scripted server.

import { expect, test } from 'vitest';
import { SYSTEM_USER } from '../src';
import { useRoomRights } from '../src/react';
import { FakeServer, OTHER_ROOM, renderHook, step } from './react-harness';
import { ROOM } from './world';

test("rights load, follow the server's signal, and never carry over to another room", async () => {
  const server = new FakeServer();
  let rights = ['post', 'leave'];
  server.fetch.mockImplementation(async (url) =>
    url.includes(OTHER_ROOM) ? new Promise<Response>(() => {}) : Response.json({ rooms: [], rights }),
  );
  const hook = await renderHook(server.client, () => useRoomRights(ROOM));
  await step();
  expect([hook.results[0], hook.current]).toEqual([undefined, ['post', 'leave']]);
  rights = ['post'];
  await step(() => server.push({ signal: { room: ROOM, user: SYSTEM_USER, kind: 'posting', data: '' } }));
  expect(hook.current).toEqual(['post']);
  await hook.update(() => useRoomRights(OTHER_ROOM));
  expect(hook.current).toBeUndefined();
});
