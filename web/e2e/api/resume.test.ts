// Resume tokens on a raw WebSocket. The Rust tests of `Auth` cover their lifetimes.
// @module-tag quick

import { NIL } from '@hubbub/sdk';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { call } from '../src/identity/http';
import { HubbubNode } from '../src/node';
import { Peer } from './support/peer';

const SECRET = 'a shared secret of more than 32 bytes';
const LEVEL = 5;
let node: HubbubNode;

interface Renewed {
  token: string;
  expires_in_s: number;
}

const send = (peer: Peer, data: string): Promise<string> => peer.request('rpc', { room: NIL, service: 'resume', data });

async function renew(peer: Peer, token: string): Promise<Renewed> {
  expect(await send(peer, JSON.stringify({ token }))).toBe('rpc');
  return JSON.parse(peer.all('rpc').at(-1)!.data) as Renewed;
}

async function closeCodeOfHello(token: string): Promise<number> {
  const peer = await Peer.open(node.url, undefined, LEVEL);
  peer.send({ hello: { token, device: NIL } });
  return peer.closed;
}

/** Returns the access token for an application's JWT that lasts `seconds`. */
async function exchange(seconds: number): Promise<string> {
  const claims = { iss: 'shop', sub: 'customer', exp: Math.floor(Date.now() / 1000) + seconds };
  const token = await new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(SECRET));
  return (await call(node.url, 'POST /v1/auth/exchange', { token })).access;
}

beforeAll(async () => {
  node = await HubbubNode.create([], { HUBBUB_JWT_ISSUER: 'shop', HUBBUB_JWT_SECRET: SECRET });
  await node.run();
});
afterAll(async () => {
  await node?.stop();
});

test('a resume token opens sockets and nothing else, until its account is disabled', async () => {
  const ada = await new Api(node.url).person('Ada');
  const first = await Peer.open(node.url, ada.access, LEVEL);
  expect(first.all('ready')[0]!.level).toBeGreaterThanOrEqual(LEVEL);
  const { token, expires_in_s } = await renew(first, ada.access);
  expect(expires_in_s).toBe(540);
  expect((await call(node.url, 'GET /v1/me', undefined, token)).code).toBe('unauthenticated');
  expect(await closeCodeOfHello(token.slice(0, -4))).toBe(4101);

  const second = await Peer.open(node.url, token, LEVEL);
  const { user, login, device } = first.all('ready')[0]!;
  expect(second.all('ready')[0]).toMatchObject({ user, login, device });
  const next = await renew(second, token);

  node.command(['user', 'disable', ada.name]);
  expect(await second.closed).toBe(4102);
  expect(await closeCodeOfHello(next.token)).toBe(4102);
});

test('a refused renewal leaves the socket open and does not quote the token', async () => {
  const api = new Api(node.url);
  const bob = await api.person('Bob');
  const eve = await api.person('Eve');
  const peer = await Peer.open(node.url, bob.access, LEVEL);
  for (const data of ['', '{}', JSON.stringify(bob.access), JSON.stringify({ token: bob.access, other: 1 })])
    expect(await send(peer, data)).toBe('bad_request');
  expect(await send(peer, JSON.stringify({ token: 'hs_unknown' }))).toBe('unauthenticated');
  expect(await send(peer, JSON.stringify({ token: eve.access }))).toBe('forbidden');
  expect(JSON.stringify(peer.frames)).not.toContain(bob.access);
  expect(await peer.request('ping')).toBe('pong');
});

test("an exchanged token is extended only if the application's JWT outlasts it", async () => {
  const long = await exchange(3600);
  const peer = await Peer.open(node.url, long, LEVEL);
  await Peer.open(node.url, (await renew(peer, long)).token, LEVEL);
  expect(await send(peer, JSON.stringify({ token: await exchange(300) }))).toBe('forbidden');
});
