// Searching a room's members by name, and asking which users are members.
// @module-tag quick

import type { Members } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { Actor } from './support/actor';

let node: HubbubNode, ann: Actor, zoe: Actor, zoltan: Actor, path: string;

beforeAll(async () => {
  node = await HubbubNode.start();
  [ann, zoe, zoltan] = await Actor.several(node.url, 'Ann', 'Zoë Becker', 'Zoltan');
  path = `/rooms/${await ann.create('group', [zoe])}/members`;
});
afterAll(() => node?.stop());

const listed = async (query: string) => (await ann.ask<Members>(`GET ${path}?${query}`)).members;

test('`q` and `ids` return only members, with their roles', async () => {
  for (const name of ['zo', 'ZOE', 'ecke']) expect(await listed(`q=${name}`)).toEqual([{ user: zoe.id, role: 'member' }]);
  expect(await listed('q=zoltan')).toEqual([]);
  expect(await listed('q=&limit=1')).toHaveLength(1);
  expect(await listed(`ids=${zoltan.id},${ann.id}`)).toEqual([{ user: ann.id, role: 'owner' }]);
});

test('outsiders learn nothing, and conflicting parameters are refused', async () => {
  for (const query of ['q=zo', `ids=${ann.id}`, 'ids=']) expect(await zoltan.status(`GET ${path}?${query}`)).toBe(404);
  for (const query of [`q=zo&ids=${ann.id}`, 'q=zo&cursor=AAAA', 'ids=nobody']) expect(await ann.status(`GET ${path}?${query}`)).toBe(400);
});
