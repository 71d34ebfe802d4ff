// Messages that a floor removes without `delete` events still leave files, threads and search, and reach webhooks.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { ThreadPage } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range } from '../src/backend';
import { freePort } from '../src/node';
import { PATIENT, postFile } from '../src/privacy';
import { allHits, searchAs } from '../src/search';

test('features follow a floor that passes old messages', async () => {
  const backend = await Backend.start();
  onTestFinished(() => backend.stop());
  const { node, admin, server } = backend;
  const api = new Api(node.url);
  const room = await api.room(admin, 'group', {}, []);

  const [port, reported] = [await freePort(), [] as number[]];
  const receiver = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => (body += chunk.toString()));
    request.on('end', () => {
      reported.push(Number(/"target":(\d+)/.exec(body)?.[1]));
      response.end();
    });
  }).listen(port, '127.0.0.1');
  await once(receiver, 'listening');
  onTestFinished(() => receiver.close().closeAllConnections());
  await server.webhooks.create({ url: `http://127.0.0.1:${port}/`, events: ['message.deleted'] });

  const file = await postFile(node.url, admin, room, 'old.txt', 'old');
  await api.ask('POST', `/v1/rooms/${room}/messages`, admin, { text: 'needle', thread: { root: 2 } });
  const replies = async () => (await api.ask<ThreadPage>('GET', `/v1/rooms/${room}/threads/2`, admin)).summary.replies;
  const hits = async () => (await allHits(searchAs(node.url, admin), 'needle')).length;
  await expect.poll(async () => [await replies(), await hits()], PATIENT).toEqual([1, 1]);
  const filler = range(1, 500).map(() => ({ room, user: admin.id, text: 'filler' }));
  for (let batch = 0; batch < 24; batch++) expect((await server.postBatch(filler)).failed).toBe(0);

  await api.ask('PATCH', `/v1/rooms/${room}/retention`, admin, { max_age_s: 1 });
  await expect.poll(() => reported.slice(0, 3), PATIENT).toEqual([2, 3, 4]);
  const { events } = await server.history(room, 12_003);
  expect(events[0]!.body).toEqual({ history_dropped: { after: 0, through: 3, ordinal: 2 } });
  await expect.poll(async () => [await replies(), await hits()], PATIENT).toEqual([0, 0]);
  await expect.poll(() => api.ask('GET', `/v1/files/${file}`, admin).catch(String), PATIENT).toMatch(/ 404 /);
});
