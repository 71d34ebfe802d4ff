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
  const ask = vi.fn(async (_path: string, { query }: { query: { ids: string } }) => ({
    members: all.filter(({ user }) => query.ids.split(',').includes(user)),
  }));
  const rooms = { all: new Map([['r', { state: { kind: 'channel', members: size, settings: {} } }]]) };
  const wanted = new Set<string>();
  const people = { want: (users: string[]) => users.forEach((user) => wanted.add(user)) };
  setApp({ ...START, phase: 'in' });
  const members = new RoomMembers({ rest: { members: page }, auth: { ask }, rooms } as unknown as Client, people as unknown as People);
  return { members, page, ask, wanted };
}

const role = (user: string) => roleIn(getApp(), 'r', user);

test('a room of 2,000 loads one page and no profile, and asks about other users once', async () => {
  const { members, page, ask, wanted } = roomOf(2_000);
  await members.load('r');
  expect([page.mock.calls.length, wanted.size, role('u1999'), role('stranger')]).toEqual([1, 0, undefined, undefined]);
  for (let times = 0; times < 2; times++) await members.lookUp('r', ['u0', 'u1999', 'stranger']);
  expect([ask.mock.calls.length, role('u1999'), role('stranger')]).toEqual([1, 'member', null]);
  while (members.hasMore('r')) await members.loadMore('r');
  expect(getApp().members.r).toHaveLength(2_000);
});

test('a small room is complete after one request', async () => {
  const { members, ask, wanted } = roomOf(11);
  await members.lookUp('r', ['stranger']);
  expect([ask.mock.calls.length, wanted.size, role('stranger')]).toEqual([0, 11, null]);
});

test('an event that arrives during a request wins over the response', async () => {
  const { members } = roomOf(2_000);
  const loading = members.load('r');
  members.onEvent('r', 'u3', null);
  members.onEvent('r', 'late', 'guest');
  await loading;
  expect([role('u3'), role('late')]).toEqual([null, 'guest']);
});
