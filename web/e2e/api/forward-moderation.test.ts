// The author of a forwarded message controls the original, and must not evade moderation through it.

import type { ForwardedMessage, Landed } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { Actor, team } from './support/actor';

let node: HubbubNode, ann: Actor, ben: Actor;

beforeAll(async () => {
  node = await HubbubNode.start();
  [ann, ben] = [await Actor.signUp(node.url, 'Ann'), await Actor.signUp(node.url, 'Ben')];
});
afterAll(() => node?.stop());

/** Ben forwards the author's message from a group to Ann's channel. */
async function setUp(author = ben) {
  const [{ workspace, channel }, room] = [await team(ann, ben), await ben.create('group', [ann])];
  const seq = await author.post(room, 'first');
  const at = (await ben.ask<Landed>(`POST /rooms/${channel}/forwards`, { room, seq, text: 'look' })).seq;
  const shown = async () => (await ann.ask<ForwardedMessage>(`GET /rooms/${channel}/forwards/${at}`)).message?.text;
  return { workspace, channel, at, shown, original: `/rooms/${room}/messages/${seq}` };
}

test.each(['timeout', 'ban'] as const)('after a %s, editing the original puts no new text into the room', async (kind) => {
  const { workspace, shown, original } = await setUp();
  await ann.sanction(workspace, ben, kind);
  expect(await shown()).toBe('first');
  await ben.ask(`PATCH ${original}`, { text: 'second' });
  expect(await shown()).toBeUndefined();
});

test.each(['timeout', 'ban'] as const)("a %s also hides the author's edit from another user's forward", async (kind) => {
  const [{ workspace, channel }, room] = [await team(ann, ben), await ben.create('group', [ann])];
  const seq = await ben.post(room, 'first');
  const at = (await ann.ask<Landed>(`POST /rooms/${channel}/forwards`, { room, seq, text: 'look' })).seq;
  const shown = async () => (await ann.ask<ForwardedMessage>(`GET /rooms/${channel}/forwards/${at}`)).message?.text;
  await ann.sanction(workspace, ben, kind);
  expect(await shown()).toBe('first');
  await ben.ask(`PATCH /rooms/${room}/messages/${seq}`, { text: 'second' });
  expect(await shown()).toBeUndefined();
});

test('an edit by an author outside the room shows', async () => {
  const [{ channel }, room] = [await team(ann), await ben.create('group', [ann])];
  const seq = await ben.post(room, 'first');
  const at = (await ann.ask<Landed>(`POST /rooms/${channel}/forwards`, { room, seq, text: 'look' })).seq;
  await ben.ask(`PATCH /rooms/${room}/messages/${seq}`, { text: 'second' });
  expect((await ann.ask<ForwardedMessage>(`GET /rooms/${channel}/forwards/${at}`)).message?.text).toBe('second');
});

test('without a sanction the edit shows, also once the room is archived', async () => {
  const { workspace, channel, shown, original } = await setUp();
  await ben.ask(`PATCH ${original}`, { text: 'second' });
  expect(await shown()).toBe('second');
  await ann.ask(`PATCH /rooms/${channel}`, { name: 'old', workspace, archived: true });
  expect(await shown()).toBe('second');
});

test("a report keeps the forwarder's own original, but copies no other user's", async () => {
  const evidence = async (author: Actor) => {
    const { channel, at, original } = await setUp(author);
    const report = await ann.report(channel, at);
    await author.ask(`DELETE ${original}`);
    return (await ann.ask<{ reported: string[] }>(`GET /reports/${report}`)).reported;
  };
  expect([await evidence(ben), await evidence(ann)]).toEqual([['look\n> first'], ['look']]);
});
