// What the message field suggests, and what it makes of pasted text.

import { apply, EMPTY_LOG, type Event, type Room, type RoomState } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { pastedText } from '../src/markdown/pasted';
import { channelPick } from '../src/model/compose';
import { START, type State } from '../src/model/state';
import { splitLongText } from '../src/model/wireText';
import { channelChoices, isConfident, userChoices } from '../src/room/choices';
import { findDestinations, indexRooms } from '../src/rooms/destinations';
import { speak } from '../src/words';
import en from '../src/words/en';

speak('en', en);

const state = { room: 'r', kind: 'channel', role: 'member', settings: { name: 'launch' }, at: 1, ordinal: 0, read_ordinal: 0 } as RoomState;
const DISPLAY = { bob: 'Bob (engineering)', ben: 'Benjamin', b2: 'Ben', bea: 'Bea', zoe: 'Zoe Becker' };
const spoke = { room: 'r', seq: 1, ordinal: 1, at: 1, user: 'zoe', cmid: 'c', body: { message: { text: 'hi' } } } as Event;
const app: State = {
  ...START,
  people: Object.fromEntries(
    Object.entries(DISPLAY).map(([id, display]) => [id, { id, name: id, display, admin: false, status: 'online' }]),
  ),
  members: { r: ['bob', 'b2', 'zoe'].map((user) => ({ user, role: 'member' })) },
  nonMembers: { r: new Set(['bea']) },
  rooms: { r: { state, log: apply(EMPTY_LOG, spoke) } as Room },
};
const suggested = (query: string): string[] => userChoices(query, app, state).map(({ key }) => key);

test('users are ranked by match, then by who spoke last, then by membership', () => {
  expect(suggested('ben')).toEqual(['ben', 'b2', 'bob']);
  expect(suggested('be')).toEqual(['zoe', 'b2', 'bea', 'ben', 'bob']);
});

test('only a user who is known to be absent is called so', () => {
  const outsiders = userChoices('be', app, state).filter(({ hint }) => hint.includes('not in this conversation'));
  expect(outsiders.map(({ key }) => key)).toEqual(['bea']);
});

test('Enter takes only a match at the start of a word', () => {
  const channels = [channelPick('w', 'web-shipping')];
  expect(channelChoices('wip', channels)).toHaveLength(1);
  const queries = ['wip', 'hip', '', 'ship', 'web'];
  expect(queries.filter((query) => isConfident(query, channelChoices(query, channels)))).toEqual(['ship', 'web']);
  expect(['bng', '', 'bo'].filter((query) => isConfident(query, userChoices(query, app, state)))).toEqual(['bo']);
});

test('a user without a direct room is a destination, and one whose direct room is not allowed is not', () => {
  const direct = { state: { ...state, room: 'd', kind: 'direct', peer: 'bea', settings: {} }, log: EMPTY_LOG } as Room;
  const withDirect = { ...app, rooms: { d: direct } };
  const find = (from: State, allowed: boolean) =>
    findDestinations(
      from,
      indexRooms(from, () => allowed),
      'bea',
    ).filter(({ user }) => user === 'bea');
  expect(find(app, true)).toMatchObject([{ note: '@bea' }]);
  expect(find(withDirect, true)).toMatchObject([{ room: 'd' }]);
  expect(find(withDirect, false)).toEqual([]);
});

test.each([
  [
    'the plan, or the plan',
    'the plan, or <a href="https://a.example/?x=1&amp;y">the <b>plan</b></a>',
    'the plan, or [the plan](https://a.example/?x=1&y)',
  ],
  [
    '  Q&A\n\tNEXT',
    '<style>p{}</style><p>Q&#38;A</p><!-- <a href="https://no.example"> --><a title="a>b" href=\'https://a.example/(1 2)\'>next</a>',
    '  Q&A\n\t[NEXT](https://a.example/%281%202%29)',
  ],
  ['https://a.example', '<a href="https://a.example/">https://a.example</a>', 'https://a.example'],
  ['see [1]', 'see <a href="https://a.example">[1]</a>', 'see [1] (https://a.example)'],
  ['Café', '<a href="https://a.example">Caf&eacute;</a>', 'Café\nhttps://a.example'],
  ['run <this>', '<a href="javascript:alert(1)">run</a> <a href="/here">&lt;this&gt;</a>', 'run <this>'],
])('pasting %j keeps its links and its plain text', (plain, html, expected) => {
  expect(pastedText(plain, html, '')).toBe(expected);
});

test('a URL that is pasted over words links them, and replaces another URL', () => {
  expect(pastedText('https://a.example/$&', '', 'the plan ')).toBe('[the plan](https://a.example/$&) ');
  for (const selected of ['https://', 'two\nlines', ' ']) expect(pastedText('https://a.example', '', selected)).toBe('https://a.example');
});

test('a long paste becomes the file, and the words around it stay', () => {
  const log = 'line\n'.repeat(4_000);
  expect(splitLongText(`See: ${log}`, log)).toEqual({ attached: log, kept: 'See: ' });
  expect(splitLongText(`See: ${log}`, '')).toEqual({ attached: `See: ${log}`, kept: '' });
});
