// The call API without media: ringing, limits, permissions, history and recovery.
// @module-tag quick

import { createHmac, randomUUID } from 'node:crypto';
import type { CallState, CallTicket } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { freePort, HubbubNode } from '../src/node';
import { LOOPBACK, subscribed, until } from '../src/notified';
import { PushService } from '../src/push-service';

const SECRET = 'canary-q7x-calls';
let node: HubbubNode, service: PushService, api: Api, admin: Person, ann: Person, ben: Person, others: Person[];

beforeAll(async () => {
  node = await HubbubNode.start([], {
    ...LOOPBACK,
    HUBBUB_CALLS_TURN_URLS: 'turn:127.0.0.1:3478',
    HUBBUB_CALLS_TURN_SECRET: SECRET,
    HUBBUB_CALLS_PARTICIPANT_TIMEOUT_S: '600',
    HUBBUB_CALLS_RING_S: '600',
  });
  [service, api] = [await PushService.start(), new Api(node.url)];
  [admin, ann, ben] = [await api.person('Admin'), await api.person('Ann'), await api.person('Ben')];
  others = [await api.person('Cleo'), await api.person('Dev'), await api.person('Eve')];
});
afterAll(async () => {
  service?.stop();
  await node?.stop();
});

/** A user's id serves as their peer id. */
const join = (who: Person, room: string, more = {}) =>
  api.ask<CallTicket>('POST', `/v1/rooms/${room}/call`, who, { peer: who.id, ...more });
const post = (who: Person, room: string, action: string, body?: object) =>
  api.ask<CallState>('POST', `/v1/rooms/${room}/call/${action}`, who, body);
const leave = (who: Person, room: string) => post(who, room, 'leave', { peer: who.id });
const callOf = async (room: string) => (await api.ask<CallState>('GET', `/v1/rooms/${room}/call`, ann)).call;
const usersIn = async (room: string) => (await callOf(room))?.participants.map(({ user }) => user);
const group = (members: Person[]) => api.room(ann, 'group', { name: 'Team' }, members);
const ENDED = expect.stringMatching(/^Call ended after \d+ min \d+ s$/);

async function restart(env: Record<string, string>) {
  await node.kill();
  Object.assign(node.env, env);
  await node.run();
  await until(() => group([]).then(callOf));
}

test('two users who call each other at once get one call, and either can end it', async () => {
  const room = await api.room(ann, 'direct', {}, [ben]);
  const [first, second] = await Promise.all([join(ann, room), join(ben, room)]);
  expect(first.state.call!.id).toBe(second.state.call!.id);
  expect(await callOf(room)).toMatchObject({ transport: 'mesh', ringing: [], participants: [{}, {}] });
  await leave(ben, room);
  await expect(join(ben, room, { call: first.state.call!.id })).rejects.toThrow(/404.*the call has ended.*"reason":"call_ended"/);
  expect(await api.texts(ann, room)).toEqual(['Call started', ENDED]);

  const { urls, username, credential } = first.ice_servers[0]!;
  expect([first.ice_servers.length, urls]).toEqual([1, ['turn:127.0.0.1:3478']]);
  expect((parseInt(username) - first.state.call!.started_at / 1000) / 3600).toBeCloseTo(12, 1);
  expect(credential).toBe(createHmac('sha1', SECRET).update(username).digest('base64'));
});

test('a call rings by push until it is answered, declined or missed, also in an encrypted room', async () => {
  const fay = await subscribed(node.url, service, 'Fay');
  const room = await api.room(ann, 'direct', {}, [fay]);
  await api.ask('PUT', `/v1/rooms/${room}/encryption`, ann);
  for (const [respond, push] of [
    [() => join(fay, room), 'call_handled'],
    [() => post(fay, room, 'decline'), 'call_handled'],
    [() => leave(ann, room), 'call_missed'],
  ] as const) {
    expect((await join(ann, room)).state.call!.ringing).toEqual([fay.id]);
    await respond();
    await until(() => expect(fay.device.pushes).toMatchObject([{ type: 'call', room, title: 'Ann' }, { type: push }]));
    fay.device.pushes.length = 0;
    await leave(ann, room);
  }
  expect(await api.texts(ann, room)).toEqual(['Call started', ENDED, 'Call started', 'Call declined', 'Call started', 'Missed call']);
});

test('without LiveKit the fifth caller and a presenter are told why; another device takes no extra seat', async () => {
  const room = await group([ben, ...others]);
  await expect(join(ann, room, { kind: 'stream' })).rejects.toThrow(/403.*need LiveKit/);
  for (const who of [ann, ...others]) await join(who, room);
  await expect(join(ben, room)).rejects.toThrow(/403.*the call is full.*LiveKit.*"reason":"call_needs_livekit"/);
  await join(ann, room, { peer: randomUUID() });
  await leave(ann, room);
  expect(await usersIn(room)).toHaveLength(4);
  await leave(others[0]!, room);
  expect((await join(ben, room)).state.call!.participants).toHaveLength(4);
});

test('only members reach a call, and each acts only for their own device', async () => {
  const room = await group([ben]);
  await join(ann, room);
  const [peer, signal] = [{ peer: ann.id }, { from: ann.id, to: ben.id, data: '' }];
  const routes: [string, string, object?][] = [
    ['GET', ''],
    ['POST', '', peer],
    ['DELETE', ''],
    ['GET', '/options'],
    ['POST', '/leave', peer],
    ['POST', '/decline'],
    ['POST', '/heartbeat', peer],
    ['POST', '/signal', signal],
    ['POST', '/whip'],
  ];
  for (const [method, path, body] of routes) {
    for (const who of [null, others[0]!, admin])
      await expect(api.ask(method, `/v1/rooms/${room}/call${path}`, who, body)).rejects.toThrow(who ? ': 404' : ': 401');
  }
  await expect(join(ben, room, peer)).rejects.toThrow(': 400');
  await join(ben, room);
  await post(ann, room, 'signal', signal);
  await expect(post(ben, room, 'signal', signal)).rejects.toThrow(': 404');
  await expect(post(ann, room, 'signal', { ...signal, data: 'x'.repeat(50_000) })).rejects.toThrow(': 413');
  await expect(api.ask('DELETE', `/v1/rooms/${room}/call`, ben)).rejects.toThrow(': 403');
  await post(ben, room, 'leave', peer);
  await api.ask('DELETE', `/v1/rooms/${room}/members/${ben.id}`, ann);
  await until(async () => expect(await usersIn(room)).toEqual([ann.id]));
  await api.ask('DELETE', `/v1/rooms/${room}/call`, ann);
  expect(await callOf(room)).toBeUndefined();
});

test('a blocked user rings neither in the direct room nor in a shared group', async () => {
  const gus = await api.person('Gus');
  const [direct, shared] = [await api.room(gus, 'direct', {}, [ben]), await group([ben, gus])];
  await api.ask('PUT', `/v1/me/blocks/${gus.id}`, ben);
  await expect(join(gus, direct)).rejects.toThrow(/403.*does not accept/);
  expect(await api.texts(ben, direct)).toEqual([]);
  expect((await join(gus, shared)).state.call!.ringing).toEqual([ann.id]);
});

test('while LiveKit is down, four can still call and the rest are told; an unanswered call is missed', async () => {
  const origin = `127.0.0.1:${await freePort()}`;
  await restart({
    HUBBUB_CALLS_LIVEKIT_URL: `ws://${origin}`,
    HUBBUB_CALLS_LIVEKIT_KEY: 'key',
    HUBBUB_CALLS_LIVEKIT_SECRET: SECRET,
    HUBBUB_CALLS_RING_S: '1',
  });
  expect((await fetch(node.url)).headers.get('content-security-policy')).toContain(`connect-src 'self' http://${origin} ws://${origin};`);
  const unanswered = await group([ben]);
  await join(ann, unanswered);

  const workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben, ...others]);
  const room = await api.room(ann, 'channel', { name: 'general', workspace }, [ben, ...others]);
  await expect(join(ben, room, { kind: 'stream' })).rejects.toThrow(': 403');
  await expect(join(ann, room, { kind: 'stream' })).rejects.toThrow(/503.*check LiveKit/);
  for (const who of [ann, ...others]) expect((await join(who, room)).state.call).toMatchObject({ transport: 'mesh', ringing: [] });
  await expect(join(ben, room)).rejects.toThrow(/503.*check LiveKit/);
  await until(async () => expect(await api.texts(ann, unanswered)).toEqual(['Call started', 'Missed call']));
});

test(
  'a call survives a restart, loses a crashed participant, and ends when its node and everybody crash',
  { tags: 'extended' },
  async () => {
    await restart({ HUBBUB_CALLS_PARTICIPANT_TIMEOUT_S: '4', HUBBUB_CALLS_RING_S: '600' });
    const [room, abandoned] = [await group([ben, others[0]!]), await group([])];
    await Promise.all([join(ann, abandoned), ...[ann, ben, others[0]!].map((who) => join(who, room))]);
    // Ben cannot reach the server, but Ann still receives his media.
    const heartbeats = setInterval(
      () => void post(ann, room, 'heartbeat', { peer: ann.id, connected: [ben.id] }).catch(() => undefined),
      250,
    );
    onTestFinished(() => clearInterval(heartbeats));
    await restart({});
    await until(async () => expect(new Set(await usersIn(room))).toEqual(new Set([ann.id, ben.id])));
    clearInterval(heartbeats);
    for (const each of [room, abandoned]) await until(async () => expect(await api.texts(ann, each)).toEqual(['Call started', ENDED]));
  },
);

test("a ticket carries a hosted relay's fixed credentials, and the choice of LiveKit's relays", async () => {
  const relay = { urls: ['turns:127.0.0.1:443'], username: 'customer', credential: SECRET };
  const hosted = await HubbubNode.start([], {
    HUBBUB_CALLS_TURN_URLS: relay.urls.join(),
    HUBBUB_CALLS_TURN_USERNAME: relay.username,
    HUBBUB_CALLS_TURN_PASSWORD: relay.credential,
    HUBBUB_CALLS_LIVEKIT_ICE_SERVERS: 'true',
  });
  onTestFinished(() => hosted.stop());
  const other = new Api(hosted.url);
  const user = await other.person('Ann');
  const room = await other.room(user, 'group', { name: 'Team' }, []);
  expect(await other.ask('POST', `/v1/rooms/${room}/call`, user, { peer: user.id })).toMatchObject({
    ice_servers: [relay],
    livekit_ice_servers: true,
  });
});
