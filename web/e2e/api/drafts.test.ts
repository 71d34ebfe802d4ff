// Conditional draft writes, on a raw WebSocket and through the SDK.
// @module-tag quick

import { Client } from '@hubbub/sdk';
import { Drafts, UserStorage } from '@hubbub/sdk/browser';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { HubbubNode } from '../src/node';
import { until } from '../src/notified';
import { Peer } from './support/peer';

/** The FNV-1a hashes of '' and 'foobar'. */
const EMPTY = 0x811c_9dc5;
const FOOBAR = 0xbf9c_f968;
let node: HubbubNode;

const replace = (peer: Peer, room: string, text: string, replaces: unknown): Promise<string> =>
  peer.request('rpc', { room, service: 'draft', data: JSON.stringify({ text, replaces }) });

beforeAll(async () => {
  node = await HubbubNode.create();
  await node.run();
});
afterAll(async () => {
  await node?.stop();
});

async function member(): Promise<{ access: string; room: string }> {
  const api = new Api(node.url);
  const ada = await api.person('Ada');
  return { access: ada.access, room: await api.room(ada, 'group', {}, []) };
}

test('a stale write is refused after the current draft, and an unconditional one still replaces it', async () => {
  const { access, room } = await member();
  const laptop = await Peer.open(node.url, access);
  expect(await replace(laptop, room, 'foobar', [EMPTY])).toBe('ok');
  expect(await replace(laptop, room, 'foobar', [EMPTY])).toBe('ok');

  const phone = await Peer.open(node.url, access);
  expect(await replace(phone, room, 'stale', [EMPTY])).toBe('id_conflict');
  expect(phone.all('draft')).toEqual([{ room, text: 'foobar' }]);
  expect(await replace(phone, room, 'merged', [EMPTY, FOOBAR])).toBe('ok');
  expect(await phone.request('draft', { room, text: 'plain' })).toBe('ok');
  await until(() => expect(laptop.all('draft').map(({ text }) => text)).toEqual(['merged', 'plain']));
});

test('a malformed or overlong write is refused, and so is one to the room of another user', async () => {
  const { access, room } = await member();
  const peer = await Peer.open(node.url, access);
  expect(await replace(peer, room, 'text', 'none')).toBe('bad_request');
  expect(await replace(peer, room, 'x'.repeat(16 * 1024 + 1), [EMPTY])).toBe('too_long');
  expect(await replace(peer, (await member()).room, 'text', [FOOBAR])).toBe('not_found');
});

test('two clients that upload at the same moment both get both texts', async () => {
  const { access, room } = await member();
  const clients = [1, 2].map(() => new Client({ base: node.url, getToken: () => access }));
  for (const client of clients) {
    onTestFinished(() => client.connection.stop());
    client.connection.start();
    await until(() => expect(client.rooms.all.has(room)).toBe(true));
  }
  const texts = ['Grüße 👋', '你好'];
  for (const [index, client] of clients.entries()) {
    const drafts = new Drafts(new UserStorage(), client);
    drafts.set(room, texts[index]!);
    drafts.flush(room);
  }
  for (const client of clients) {
    await until(() => expect(client.rooms.all.get(room)?.state.draft?.split('\n').toSorted()).toEqual(texts));
  }
});
