// No table may take the writes of many users and rooms in a few partitions: in a database, those would limit the whole cluster.
// A new feature adds its most frequent writes to `useEverything`.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { uuidv7 } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { hubbub } from '../services/cassandra/server';
import { exchange, ISSUER, pooled } from '../src/exchange';
import { HubbubNode } from '../src/node';
import { LOOPBACK, notificationsOf, until } from '../src/notified';
import { postFile } from '../src/privacy';
import { PushService } from '../src/push-service';
import { Receiver } from '../src/receiver';
import { settle } from '../src/settle';
import { Actor } from './support/actor';
import { laterOf, tomorrow } from './support/later';
import { StoreTap, type Writes } from './support/store-tap';

const USERS = 160;
/** A table with fewer writes does not follow the number of users. */
const WRITES_MIN = USERS / 2;
/** Evenly used, 16 shards stay below this and 32 exceed it. */
const PARTITIONS_MIN = 18;

let tap: StoreTap, node: HubbubNode, admin: Actor;

const sum = (numbers: number[]): number => numbers.reduce((total, each) => total + each, 0);

/** The number of equally busy partitions that would collide as often as these do. */
function effectivePartitions(table: string, partitions: Map<string, number>): number {
  const merged = new Map<string, number>();
  for (const [partition, count] of partitions) {
    // A slot's time buckets follow one another, so they do not share its load.
    const key = table === 'Jobs' ? partition.slice(0, 4) : partition;
    merged.set(key, (merged.get(key) ?? 0) + count);
  }
  const counts = [...merged.values()];
  return sum(counts) ** 2 / sum(counts.map((count) => count ** 2));
}

const busyTables = (writes: Writes): [string, Map<string, number>][] =>
  [...writes].filter(([, partitions]) => sum([...partitions.values()]) >= WRITES_MIN);

function concentrated(writes: Writes): Record<string, number> {
  const spread = busyTables(writes).map(([table, partitions]) => [table, effectivePartitions(table, partitions)] as const);
  return Object.fromEntries(spread.filter(([, partitions]) => partitions < PARTITIONS_MIN));
}

async function useEverything(user: Actor, other: Actor): Promise<void> {
  const [direct, room] = [await user.direct(other), await user.create('group', [other])];
  await other.post(direct);
  const workspace = await user.create('workspace', [other]);
  await user.post(await user.create('channel', [], { workspace }));
  await user.ask(`POST /workspaces/${workspace}/invites`, {});

  const seq = await user.post(room, `hello <@${other.id}>`);
  await user.ask(`PATCH /rooms/${room}/messages/${seq}`, { text: `hello again <@${other.id}>` });
  await user.ask(`PUT /rooms/${room}/threads/${seq}/read`, { seq: await other.post(room, 'a reply', { thread: { root: seq } }) });
  await other.ask(`PUT /rooms/${room}/messages/${seq}/reactions/tada`);
  await other.ask(`PUT /rooms/${room}/read`, { seq, ordinal: 1 });
  await other.ask(`PUT /me/saved/${room}/${seq}`);
  await laterOf(user).schedule({ room, text: 'later', at: tomorrow() });
  await laterOf(user).remind(room, seq, tomorrow());
  await user.ask('PUT /me/sections', { version: 0, sections: [{ id: uuidv7(), name: 'Work', rooms: [room] }] });
  await other.ask(`PATCH /notifications/rooms/${room}`, { level: 'all' });
  await other.report(room, seq);
  await user.ask(`DELETE /rooms/${room}/messages/${await user.post(room)}`);

  await postFile(node.url, user, room, 'notes.txt', 'notes');
  await user.ask(`POST /rooms/${room}/documents`, { title: 'Plan', text: 'text' });
  await user.ask(`POST /rooms/${room}/call`, { kind: 'call', peer: randomUUID() });
  await user.ask(`PATCH /rooms/${room}/retention`, { max_age_s: 86_400 });
  await user.sanction(workspace, other, 'timeout');

  const device = uuidv7();
  await user.ask(`PUT /keys/devices/${device}`, { keys: JSON.stringify({ keys: { k: 'key' }, signatures: {} }), pre_keys: {} });
  await other.ask('POST /keys/messages', { id: uuidv7(), messages: [{ to: { user: user.id, device }, data: 'opaque' }] });
  await user.ask('PATCH /me', { status_text: 'busy' });
  await user.ask(`PUT /me/blocks/${admin.id}`);
}

beforeAll(async () => {
  tap = await StoreTap.start();
  node = await HubbubNode.start([], { ...tap.env, ...ISSUER, ...LOOPBACK, HUBBUB_AUTH_CONTACTS: 'all' });
  admin = await Actor.signUp(node.url, 'Admin');
  await hubbub(['user', 'promote', admin.name, '--config', join(node.directory, 'hubbub.toml')], node.env);
});
afterAll(async () => {
  await node?.stop();
  await tap?.stop();
});

test('the writes of every table spread over many partitions', async () => {
  const [service, receiver] = [await PushService.start(), await Receiver.start()];
  onTestFinished(() => [service, receiver].forEach((each) => each.stop()));
  receiver.secret = (await admin.ask<{ secret: string }>('POST /webhooks', { url: receiver.url })).secret;
  const { vapid_key } = await until(() => notificationsOf(node.url, admin).capabilities());
  tap.writes.clear();

  const accounts = await pooled(USERS, 16, () => exchange(node.url));
  const users = accounts.map((account) => new Actor(node.url, account));
  const devices = users.map(() => service.device(vapid_key));
  await pooled(USERS, 16, (index) => notificationsOf(node.url, users[index]!).subscribe(devices[index]!.subscription));
  await pooled(USERS, 16, (index) => useEverything(users[index]!, users[(index + 1) % USERS]!));
  await until(() => expect(devices.filter(({ attempts }) => attempts.length === 0)).toHaveLength(0));
  await pooled(USERS, 16, (index) => users[index]!.ask('POST /auth/logout', { refresh: accounts[index]!.refresh }));
  await settle(node);

  const expected = [
    'History',
    'Jobs',
    'JobIndexes',
    'Usernames',
    'Revocations',
    'NotifyInbox',
    'KeyLogs',
    'Files',
    'Calls',
    'Reports',
    'ReportQueues',
    'AuditLog',
  ];
  expect(busyTables(tap.writes).map(([table]) => table)).toEqual(expect.arrayContaining(expected));
  expect(concentrated(tap.writes)).toEqual({});
});

test('a concentration is detected', async () => {
  tap.writes.clear();
  // Usernames that start alike share a partition.
  await pooled(WRITES_MIN, 16, (index) => exchange(node.url, `planted${index}`));
  expect(concentrated(tap.writes)).toHaveProperty('Usernames');
});
