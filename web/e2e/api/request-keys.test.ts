// A REST request leaves a stored key only if its caller sent one. A room stores the cmids of UUID version 8.
// @module-tag quick

import { expect, onTestFinished, test } from 'vitest';
import { Backend } from '../src/backend';

test("only a caller's own key gives a request a cmid that is stored", async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const ann = await backend.user();
  const room = await backend.room(ann);
  for (const key of [undefined, 'retried']) {
    await ann.client.auth.ask(`/v1/rooms/${room}/messages`, { method: 'POST', body: { text: 'user' }, key });
    await backend.server.ask('/v1/server/messages', {
      method: 'POST',
      body: { room, user: ann.id, text: 'server' },
      key: key && `${key} by the server`,
    });
  }
  const { events } = await backend.server.history(room, 0);
  expect(events.slice(-4).map(({ cmid }) => cmid[14])).toEqual(['7', '7', '8', '8']);
});
