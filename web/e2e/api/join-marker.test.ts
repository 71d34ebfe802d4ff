// @module-tag cluster
// The read marker and the first frames of a channel's new member, on nodes that own the room and the session in turn.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { RoomState, ServerEvent } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Group } from '../src/group';
import { soon } from '../src/search';
import { Actor } from './support/actor';

let group: Group, ann: Actor, ben: Actor, workspace: string;

beforeAll(async () => {
  group = await Group.start(2);
  ann = await Actor.signUp(group.urls[0]!, 'Ann');
  ben = await Actor.signUp(group.urls[1]!, 'Ben');
  workspace = await ann.create('workspace', [ben]);
});
afterAll(() => group?.stop());

const unread = async (room: string): Promise<number | undefined> => (await ben.ask<RoomState>(`GET /rooms/${room}`)).unread ?? undefined;

async function withHistory(kind: 'channel' | 'group' = 'channel'): Promise<string> {
  const room = await ann.create(kind, [], kind === 'channel' ? { workspace, public: true } : {});
  await ann.post(room);
  await ann.post(room);
  return room;
}

test('a user who joins or is added counts only later messages, whatever role they get afterwards', async () => {
  for (let round = 0; round < 8; round++) {
    const room = await withHistory();
    await (round % 2 ? ben.ask(`POST /rooms/${room}/join`, {}) : ann.ask(`PUT /rooms/${room}/members/${ben.id}`, {}));
    await soon(() => unread(room)).toBe(0);
    await ann.post(room);
    await ann.setRole(room, ben, 'moderator');
    await ann.ask(`PUT /rooms/${room}/members/${ben.id}`, {});
    await ann.post(room);
    expect(await unread(room)).toBe(2);
  }
});

test('a member who returns has not missed anything', async () => {
  const room = await withHistory();
  await ben.ask(`POST /rooms/${room}/join`, {});
  await ben.ask(`POST /rooms/${room}/leave`, {});
  await ann.post(room);
  await ben.ask(`POST /rooms/${room}/join`, {});
  await soon(() => unread(room)).toBe(0);
});

test('the history is unread for a member whom the server API adds, and in a group', async () => {
  const [channel, conversation] = [await withHistory(), await withHistory('group')];
  await (await ann.apiKey('rooms')).ask(`POST /server/rooms/${channel}/members`, { add: [{ user: ben.id }] });
  await ann.ask(`PUT /rooms/${conversation}/members/${ben.id}`, {});
  expect([await unread(channel), await unread(conversation)]).toEqual([2, 2]);
});

test('the `room` frame precedes the events of a busy channel', async () => {
  const socket = new WebSocket(`${ben.url.replace('http', 'ws')}/v1/ws?level=4`, 'hubbub.v1.json');
  const frames: ServerEvent[] = [];
  onTestFinished(() => socket.close());
  socket.addEventListener('message', ({ data }) => frames.push(JSON.parse(String(data)) as ServerEvent));
  await once(socket, 'open');
  socket.send(JSON.stringify({ hello: { token: ben.access, device: randomUUID() } }));
  await soon(() => frames.some((frame) => 'ready' in frame)).toBe(true);
  for (let round = 0; round < 6; round++) {
    const room = await ann.create('channel', [], { workspace, public: true });
    const postSeveral = async () => {
      for (let count = 0; count < 5; count++) await ann.post(room);
    };
    await Promise.all([postSeveral(), ben.ask(`POST /rooms/${room}/join`, {})]);
    const first = () =>
      frames.find((frame) => ('room' in frame || 'event' in frame || 'events' in frame) && JSON.stringify(frame).includes(room));
    await soon(first).toHaveProperty('room');
  }
});
