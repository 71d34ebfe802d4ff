// Webhooks whose endpoint refuses events, and webhooks across a restore. The tests share one node and run in order.

import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { Backend, range, type AppUser } from '../src/backend';
import { eventually } from '../src/browser';
import { Receiver } from '../src/receiver';

let backend: Backend, receiver: Receiver, ann: AppUser, id: string;

const post = (room: string, text: string) => backend.server.post({ room, user: ann.id, text });
const status = async () => (await backend.server.webhooks.list()).status![0];
const letters = (method: string, route = '', body?: object) =>
  new Api(backend.node.url).ask(method, `/v1/webhooks/${id}/dead-letters${route}`, backend.admin, body);
const idsOf = (text: string) => receiver.attempts.filter(({ data }) => JSON.stringify(data.body).includes(text)).map((each) => each.id);

function refuse(text: string, code: number) {
  receiver.respond = ({ data }) => (JSON.stringify(data.body).includes(text) ? { status: code } : {});
}

beforeAll(async () => {
  [backend, receiver] = [await Backend.start(), await Receiver.start()];
  ann = await backend.user();
  const { webhook, secret } = await backend.server.webhooks.create({ url: receiver.url, events: ['message.created'] });
  [id, receiver.secret] = [webhook.id, secret];
});
afterAll(() => backend.stop().finally(() => receiver.stop()));

test('refused events show in the status, become dead letters on request, and are replayed', async () => {
  refuse('bad', 400);
  const rooms: string[] = [];
  for (const number of range(1, 3)) {
    rooms.push(await backend.room(ann));
    for (const text of [`bad ${number}`, 'good']) await post(rooms.at(-1)!, text);
  }
  await eventually(status).toMatchObject({ webhook: id, failing_rooms: 3, dead_letters: 0 });
  expect(receiver.accepted).toEqual([]);

  await expect(letters('PUT', '/policy', { after_attempts: 0 })).rejects.toThrow('between 1 and');
  await letters('PUT', '/policy', { after_attempts: 2 });
  await eventually(status).toMatchObject({ failing_rooms: 0, dead_letters: 3, dead_letter_after: 2 });
  await eventually(() => rooms.map((room) => receiver.seqs(room))).toEqual([[3], [3], [3]]);

  refuse('bad 2', 422);
  await letters('POST', '/replay');
  await eventually(() => letters('GET')).toMatchObject({ dead_letters: [{ room: rooms[1], seq: 2, event: 'message.created' }] });
  expect(receiver.accepted.slice(3)).toMatchObject([{ data: { seq: 2, replay: true } }, { data: { seq: 2, replay: true } }]);
  await letters('DELETE');
  expect(await status()).toMatchObject({ dead_letters: 0 });
});

test('an outage makes no dead letters', async () => {
  refuse('outage', 503);
  const room = await backend.room(ann);
  await post(room, 'outage');
  await eventually(() => idsOf('outage').length).toBeGreaterThan(3);
  receiver.respond = () => ({});
  await eventually(() => receiver.seqs(room)).toEqual([2]);
  expect(await status()).toMatchObject({ dead_letters: 0 });
});

test('after a restore old events keep their ids and new ones get new ids, and a trial copy sends nothing', async () => {
  const [{ node, server }, room] = [backend, await backend.room(ann)];
  const path = (name: string) => join(node.directory, name);
  async function restore(into: string, ...flags: string[]) {
    await node.kill();
    node.env.HUBBUB_NODE_DATA_DIR = path(into);
    node.command(['restore', path('backup'), ...flags]);
    await node.run();
  }
  await post(room, 'saved');
  node.command(['backup', path('backup')]);
  await post(room, 'lost');
  await eventually(() => idsOf('lost')).toEqual([`evt_${room}_3`]);

  await restore('restored');
  const { seq, at } = await post(room, 'newer');
  await server.webhooks.replay(id, { room, from: 2 });
  await eventually(() => idsOf('newer').length).toBe(2);
  expect([seq, ...new Set(idsOf('saved')), ...new Set(idsOf('newer'))]).toEqual([3, `evt_${room}_2`, `evt_${room}_3_t${at}`]);

  mkdirSync(path('live'));
  Object.assign(node.env, { HUBBUB_FILES_DIR: path('live/files'), HUBBUB_PRIVACY_LEDGER: path('live/erasures.jsonl') });
  await restore('trial', '--trial');
  await post(room, 'rehearsal');
  await eventually(async () => (await server.webhooks.deliveries(id))[0]?.error ?? '').toContain('not allowed');
  expect([idsOf('rehearsal'), readdirSync(path('live'))]).toEqual([[], []]);
  const signingKey = (token: string) => token.split('.')[0];
  expect(signingKey(JSON.parse(node.command(['token', backend.admin.name, '--json'])).access)).not.toBe(signingKey(backend.admin.access));
  expect(node.command(['cluster', 'status'])).toContain('note: trial');
  expect(() => node.command(['store', 'serve', '--data', path('trial')])).toThrow('is a trial copy');
});
