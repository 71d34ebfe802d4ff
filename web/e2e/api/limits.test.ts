// Rate classes and quotas at their defaults, contended writes, and text that only resembles Markdown.

import { randomBytes } from 'node:crypto';
import { strFromU8, unzipSync } from 'fflate';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { range } from '../src/backend';
import { eventually } from '../src/browser';
import { HubbubNode } from '../src/node';
import { Actor } from './support/actor';

let node: HubbubNode, admin: Actor;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '120', HUBBUB_LIMITS_USER_EVENTS_BURST: '20' });
  admin = await Actor.signUp(node.url, 'Admin');
});
afterAll(() => node?.stop());

async function userWithGroup(): Promise<{ user: Actor; room: string }> {
  const user = await Actor.signUp(node.url, 'User');
  return { user, room: await user.create('group') };
}

test.each<[string, number, (user: Actor, room: string) => Promise<number>]>([
  ['searches', 100, (user) => user.status('GET /search?q=word')],
  ['archives', 30, (user, room) => user.files.status('GET', `/v1/rooms/${room}/archive`)],
  // Creating the group has used one of 20.
  ['audited writes', 19, (user, room) => user.status(`PATCH /rooms/${room}/retention`, { disappear_after_s: 3600 })],
])("%s are limited after a burst of %i, without affecting other users or the user's reads", async (_, burst, request) => {
  const [{ user, room }, other] = [await userWithGroup(), await userWithGroup()];
  const statuses: number[] = [];
  while (statuses.length < burst * 3 && !statuses.includes(429)) statuses.push(await request(user, room));
  expect([...new Set(statuses)]).toEqual([200, 429]);
  expect(statuses.length).toBeGreaterThan(burst);
  expect([await request(other.user, other.room), await user.status('GET /rooms')]).toEqual([200, 200]);
});

test("a user's stalled archive downloads hold up only that user", async () => {
  const [{ user, room }, other] = [await userWithGroup(), await userWithGroup()];
  // Larger than the socket buffers, so that an unread response keeps its export running.
  await user.files.post(room, await user.files.upload(room, 'large.bin', randomBytes(24 << 20)));
  const download = () => user.files.request('GET', `/v1/rooms/${room}/archive`);
  const responses = [await download(), await download(), await download()];
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 503]);
  expect(await other.user.files.status('GET', `/v1/rooms/${other.room}/archive`)).toBe(200);
  for (const { body } of responses) await body!.cancel();
  await expect.poll(() => user.files.status('GET', `/v1/rooms/${room}/archive`), { interval: 1000 }).toBe(200);
});

test("64 simultaneous writes of one room's custom data all succeed", async () => {
  const [{ room }, key] = [await userWithGroup(), await admin.apiKey('rooms')];
  for (const round of range(1, 3)) {
    const writes = range(1, 64).map((writer) => key.status(`PUT /server/rooms/${room}/custom`, { custom: { round, writer } }));
    expect(await Promise.all(writes)).toEqual(Array(64).fill(200));
    expect(await key.ask(`GET /server/rooms/${room}`)).toMatchObject({ custom: { round } });
  }
});

test('the inbox and the HTML archive show text that only resembles Markdown as typed', async () => {
  const [{ user, room }, texts] = [await userWithGroup(), ['2*3*4', '[TODO]: restart']];
  await user.setRole(room, admin, 'member');
  const reply = await admin.post(room);
  for (const text of texts) await user.post(room, text, { reply });
  await eventually(() => admin.ask('GET /activity')).toMatchObject({ items: [{ preview: texts[1] }, { preview: texts[0] }] });
  const archive = unzipSync(
    await user.files.request('GET', `/v1/rooms/${room}/archive`).then(async (response) => new Uint8Array(await response.arrayBuffer())),
  );
  const html = Object.entries(archive).flatMap(([name, bytes]) => (name.endsWith('.html') ? [strFromU8(bytes)] : []));
  for (const text of texts) expect(html.join()).toContain(text);
});
