// How much of a room's membership is requested, and how responses combine with live events.

import type { Client, MemberEntry } from '@hubbub/sdk';
import { expect, test, vi } from 'vitest';
import { roleIn } from '../src/model/membership';
import type { People } from '../src/model/people';
import { RoomMembers } from '../src/model/roomMembers';
import { getApp, setApp, START } from '../src/model/state';

function roomOf(size: number) {
  const all = Array.from({ length: size }, (_, index): MemberEntry => ({ user: `u${index}`, role: 'member' }));
  const page = vi.fn(async (_room: string, cursor = '0') => {
    const end = Number(cursor) + 200;
    return { members: all.slice(Number(cursor), end), cursor: end < size ? String(end) : undefined };
  });
  const rooms = { all: new Map([['r', { state: { kind: 'channel', members: size, settings: {} } }]]) };
  const wanted = new Set<string>();
  const people = { want: (users: string[]) => users.forEach((user) => wanted.add(user)) };
  setApp({ ...START, phase: 'in' });
  const members = new RoomMembers({ rest: { members: page }, rooms } as unknown as Client, people as unknown as People);
  return { members, page, wanted };
}

const role = (user: string) => roleIn(getApp(), 'r', user);

test('a room of 2,000 loads one page and no profile, and further pages only for an unknown user', async () => {
  const { members, page, wanted } = roomOf(2_000);
  await members.load('r');
  expect([page.mock.calls.length, wanted.size, role('u1999'), role('stranger')]).toEqual([1, 0, undefined, undefined]);
  await members.lookUp('r', ['u0', 'u250']);
  expect([page.mock.calls.length, role('u250')]).toEqual([2, 'member']);
  await members.lookUp('r', ['stranger']);
  expect([wanted.size, role('stranger')]).toEqual([0, null]);
  expect(getApp().members.r).toHaveLength(2_000);
});

test('a small room is complete after one request', async () => {
  const { members, page, wanted } = roomOf(11);
  await members.lookUp('r', ['stranger']);
  expect([page.mock.calls.length, wanted.size, role('stranger')]).toEqual([1, 11, null]);
});

test('an event that arrives during a request wins over the response', async () => {
  const { members } = roomOf(2_000);
  const loading = members.load('r');
  members.onEvent('r', 'u3', null);
  members.onEvent('r', 'late', 'guest');
  await loading;
  expect([role('u3'), role('late')]).toEqual([null, 'guest']);
});
