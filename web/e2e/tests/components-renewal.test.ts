// The <hubbub-chat> element keeps its connection when its token is replaced.

import { expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { backend, open, startEmbeddingSite } from '../src/embedding-site';

startEmbeddingSite();

test('a replaced viewer token renews the connection of a live chat', async () => {
  const { server } = backend;
  const { id: user } = await server.upsertUser({ external_id: 'renewal/host' });
  const { id: room } = await server.ensureRoom({ external_id: 'renewal', owner: user });
  await server.setAccess(room, { viewers: 'token' });
  const chat = await open(`room="${room}"`);
  const { page } = chat.tab;
  const replaceToken = async (seconds: number): Promise<void> => {
    const { token } = await server.createViewerToken(room, { seconds });
    await page.locator('hubbub-chat').evaluate((node, value) => node.setAttribute('viewer-token', value), token);
  };
  await server.post({ room, user, text: 'before' });
  const sent: string[][] = [];
  page.on('websocket', (socket) => {
    const frames: string[] = [];
    sent.push(frames);
    socket.on('framesent', ({ payload }) => frames.push(String(payload)));
  });
  await replaceToken(20);
  await eventually(() => chat.texts()).toEqual(['before']);
  const sockets = sent.length;
  await replaceToken(600);
  await eventually(() => sent.at(-1)).toContainEqual(expect.stringContaining('"renew"'));
  await server.post({ room, user, text: 'after' });
  await eventually(() => chat.texts()).toEqual(['before', 'after']);
  expect(sent).toHaveLength(sockets);
  await chat.tab.close();
});
