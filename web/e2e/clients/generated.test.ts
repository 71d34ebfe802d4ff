// Clients that stock generators make from the OpenAPI document, against a real node.

import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { uuidv7 } from '@hubbub/sdk';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { LOOPBACK_WEBHOOKS } from '../src/backend';
import { HubbubNode } from '../src/node';
import { Receiver } from '../src/receiver';
import { go, java, python, type Program } from './generated-builds';

interface Page {
  events: { seq: number; at: number; user: string; body: unknown }[];
}

const BUILD_TIMEOUT_MS = 900_000;
const HISTORY = ['created Launch', 'message Hello', 'edit 2 Hello again', 'react 👍', 'member removed'];

let node: HubbubNode;
let api: Api;
let laterServer: Server;
let programs: Record<string, Program>;
let admin: Person;

beforeAll(async () => {
  const built = await Promise.all([python(), java(), go()]);
  programs = { Python: built[0], Java: built[1], Go: built[2] };
  node = await HubbubNode.start([], LOOPBACK_WEBHOOKS);
  api = new Api(node.url);
  admin = await api.person('Admin');
  laterServer = startLaterServer(node.url);
  await once(laterServer, 'listening');
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  laterServer?.close().closeAllConnections();
  await node?.stop();
});

/** A proxy that answers as a later version might: every object has a new field, and history has a new role and a new event kind. */
function startLaterServer(target: string): Server {
  const addField = (key: string, value: unknown): unknown =>
    value && typeof value === 'object' && !Array.isArray(value) && key !== 'body' ? { ...value, added_later: [1] } : value;
  const addEvents = ({ events }: Partial<Page>): void => {
    const last = events?.at(-1);
    if (!last) return;
    const bodies = [{ member: { user: last.user, role: 'auditor', members: 2 } }, { vote: { option: 1 } }, 'erased'];
    events?.push(...bodies.map((body, index) => ({ ...last, seq: last.seq + 1 + index, body })));
  };
  return createServer((incoming, response) => {
    const upstream = request(target + incoming.url, { method: incoming.method, headers: incoming.headers, agent: false }, (answer) => {
      json(answer).then(
        (body) => {
          addEvents(body as Partial<Page>);
          response.writeHead(answer.statusCode ?? 502, { 'content-type': 'application/json' }).end(JSON.stringify(body, addField));
        },
        () => response.destroy(),
      );
    });
    incoming.pipe(upstream).on('error', () => response.destroy());
  }).listen(0, '127.0.0.1');
}

/** Runs a program, and expects it to print these events with the times that the node stored. */
async function expectHistory(program: Program, url: string, descriptions: string[]): Promise<void> {
  const [owner, peer, room] = [await api.person('Owner'), await api.person('Peer'), uuidv7()];
  const output = await program([url, owner.access, room, peer.id]);
  const times = (await api.ask<Page>('GET', `/v1/rooms/${room}/messages?after=0`, owner)).events.map(({ at }) => at);
  expect(times[1]).toBeGreaterThan(2 ** 32);
  const lines = descriptions.map((description, index) => `${index + 1} ${times[index] ?? times.at(-1)} ${description}`);
  expect(output.trim().split('\n')).toEqual([`posted ${times[1]}`, ...lines]);
}

describe.each(['Python', 'Java', 'Go'])('the generated %s client', (language) => {
  test('creates a room, posts and reads the history', async () => {
    await expectHistory(programs[language]!, node.url, HISTORY);
  });

  test('tolerates unknown fields, roles and event kinds', async () => {
    const url = `http://127.0.0.1:${(laterServer.address() as AddressInfo).port}`;
    await expectHistory(programs[language]!, url, [...HISTORY, 'member present', 'unknown', 'erased']);
  });
});

test('generated models describe every field of real webhook requests', async () => {
  const register = async (method: string, path: string, settings: object = {}): Promise<Receiver> => {
    const receiver = await Receiver.start();
    onTestFinished(() => receiver.stop());
    receiver.secret = (await api.ask<{ secret: string }>(method, path, admin, { url: receiver.url, ...settings })).secret;
    return receiver;
  };
  const events = await register('POST', '/v1/webhooks');
  const named = await register('POST', '/v1/webhooks', { events: ['user.created', 'button.clicked'] });
  const batches = await register('POST', '/v1/webhooks', { batch: true });
  const hook = await register('PUT', '/v1/webhooks/before-send', { timeout_ms: 5000 });
  const command = await register('PUT', '/v1/admin/commands/weather', { description: 'Show the forecast' });
  const backend = { ...admin, access: node.command(['apikey', 'create']).trim() };
  const customer = await api.ask<{ id: string }>('POST', '/v1/server/users', backend, { external_id: 'customer-17' });
  const members = [admin.id, customer.id];
  const external = await api.ask<{ id: string }>('POST', '/v1/server/rooms', backend, { external_id: 'ticket-42', members });
  const question = { text: 'Solved?', custom: { 'hubbub:buttons': [{ id: 'yes', label: 'Yes' }] } };
  const asked = await api.ask<{ seq: number }>('POST', `/v1/server/rooms/${external.id}/messages`, backend, question);
  await api.ask('POST', `/v1/rooms/${external.id}/messages/${asked.seq}/clicks`, admin, { button: 'yes' });
  await api.ask('PATCH', `/v1/server/rooms/${external.id}/messages/${asked.seq}`, backend, { custom: { solved: true } });
  await api.ask('POST', '/v1/server/messages', backend, { room: external.id, user: customer.id, text: 'Thanks' });

  for (const room of [external.id, await api.room(admin, 'group', { name: 'Plain' }, [])]) {
    const { seq } = await api.post(admin, room, 'Hello');
    await api.ask('PATCH', `/v1/rooms/${room}/messages/${seq}`, admin, { text: 'Hello again' });
    const thread = room === external.id ? { thread: { root: seq } } : {};
    await api.ask('POST', `/v1/rooms/${room}/commands`, admin, { command: 'weather', text: 'Lisbon', ...thread });
    await expect.poll(() => events.seqs(room), { timeout: 60_000 }).toContain(seq + 1);
  }
  expect([hook.accepted.length, command.accepted.length]).toEqual([4, 2]);
  await expect.poll(() => new Set(named.accepted.map(({ type }) => type)).size, { timeout: 60_000 }).toBe(2);
  await expect.poll(() => batches.accepted.length, { timeout: 60_000 }).toBeGreaterThan(0);

  const bodies = [events, batches, named, hook, command].flatMap(({ accepted }) => accepted.map(({ id: _id, ...body }) => body));
  const parse = await python('webhooks_test.py');
  const withIsoTimes = (key: string, value: unknown): unknown => (key === 'timestamp' ? new Date(value as string).toISOString() : value);
  expect(JSON.parse(await parse([], JSON.stringify(bodies)), withIsoTimes)).toEqual(bodies);
});
