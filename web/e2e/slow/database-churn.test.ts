// Churns each kind of deleted row to ten times the database's tombstone limit. Prints timings from before and after, without judging them.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ScyllaProxy } from '../services/cassandra/proxy';
import { Cassandra, hubbub } from '../services/cassandra/server';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';

const CHURN = 1_000;
const PATIENT = { timeout: 300_000, interval: 1_000 };

async function repeat(times: number, action: () => Promise<unknown>) {
  for (let n = 0; n < times; n++) await action();
}

async function elapsedMs(action: () => Promise<unknown>) {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

/** Alternates between the nodes, so that the JVM's warm-up and other load affect all alike. */
async function medians<T>(subjects: T[], times: number, measure: (subject: T) => Promise<number>) {
  const samples = subjects.map((): number[] => []);
  await repeat(times, async () => {
    for (const [n, subject] of subjects.entries()) samples[n]!.push(await measure(subject));
  });
  return samples.map((each) => each.toSorted((a, b) => a - b)[times >> 1]!.toFixed(1));
}

async function install(db: Cassandra, proxy: ScyllaProxy) {
  const env = await db.keyspace(proxy.address);
  await db.useFewSlots(env);
  const node = await HubbubNode.start([], { ...env, HUBBUB_STORE_SEGMENT_BLOCKS: '2', HUBBUB_STORE_SEGMENT_MS: '10000' });
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  return { env, node, api, ann, ben, room: await api.room(ann, 'group', { name: 'churn' }, [ben]) };
}

test('no read reaches the tombstone limit', { timeout: 3_000_000 }, async () => {
  const db = await Cassandra.start();
  onTestFinished(() => db.stop());
  const proxy = await ScyllaProxy.start(db.address);
  onTestFinished(() => proxy.stop());
  proxy.config.commitlog_sync_period_in_ms = 300;
  const churned = await install(db, proxy);
  const { env, node, api, ann, ben, room } = churned;
  const logIn = async (person: Person) => ({
    ...person,
    ...(await api.ask<{ access: string }>('POST', '/v1/auth/login', null, {
      name: person.name,
      password: person.password,
      device: randomUUID(),
    })),
  });
  const renewTokens = async () => {
    for (const person of [ann, ben]) person.access = (await logIn(person)).access;
  };
  const deletions: Record<string, number> = {};
  proxy.intercept = ({ text }) => {
    const table = /^DELETE FROM \S+\.(\w+)/.exec(text)?.[1];
    if (table) deletions[table] = (deletions[table] ?? 0) + 1;
    return undefined;
  };

  const [cleo, timed] = [await api.person('Cleo'), await api.room(ann, 'group', { name: 'jobs' }, [])];
  const postOnce = async () => {
    const headers = { authorization: `Bearer ${ann.access}`, 'idempotency-key': 'first', 'content-type': 'application/json' };
    return (await fetch(`${node.url}/v1/rooms/${room}/messages`, { method: 'POST', headers, body: '{"text":"first"}' })).json();
  };
  await postOnce();
  let signedOut = cleo;
  await repeat(10, async () => {
    await Promise.all([
      repeat(CHURN / 10, async () => {
        const { seq, ordinal } = await api.post(ann, room, `<@${ben.id}>`);
        await api.ask('PUT', `/v1/rooms/${room}/read`, ben, { seq, ordinal });
        await api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, ann);
      }),
      repeat(CHURN / 10, async () => api.ask('POST', '/v1/auth/logout', (signedOut = await logIn(cleo)), {})),
      repeat(CHURN / 10, async () =>
        api.ask('DELETE', `/v1/rooms/${await api.room(ann, 'group', { name: 'brief' }, [ben])}/members/${ben.id}`, ann),
      ),
      // Each change schedules two jobs.
      repeat(CHURN / 20, () => api.ask('PATCH', `/v1/rooms/${timed}/retention`, ann, { disappear_after_s: 0 })),
    ]);
    await renewTokens();
  });
  await logIn(cleo);
  const mention = await api.post(ann, room, `<@${ben.id}>`);
  await expect
    .poll(() => ['journal', 'annotations', 'logins', 'room_list', 'jobs'].filter((table) => !(deletions[table]! >= CHURN)), PATIENT)
    .toEqual([]);

  await node.end();
  expect(node.exitCode).toBe(0);
  await node.run();
  await expect(api.ask('GET', '/v1/me', signedOut)).rejects.toThrow('login_revoked');
  expect(await api.ask('GET', '/v1/rooms', ben)).toMatchObject({ rooms: [{ room, mentions: [mention.seq] }] });
  expect(await api.texts(ben, room)).toEqual([`<@${ben.id}>`]);
  expect(await postOnce()).toMatchObject({ seq: 2 });
  await hubbub(['backup', join(node.directory, 'backup')], { ...env, HUBBUB_NODE_DATA_DIR: node.dataDir });
  expect([proxy.violations, proxy.overflows]).toEqual([[], 0]);

  const both = [await install(db, proxy), churned];
  await renewTokens();
  for (const each of both) Object.assign(each.node.env, { HUBBUB_STORE_SEGMENT_BLOCKS: '512', HUBBUB_STORE_SEGMENT_MS: '300000' });
  const starts = await medians(both, 5, (each) => each.node.end().then(() => elapsedMs(() => each.node.run())));
  const posts = await medians(both, 101, (each) => elapsedMs(() => each.api.post(each.ann, each.room, 'timed')));
  console.log(`median ms, fresh and churned: start-up ${starts.join(', ')}; post ${posts.join(', ')}`, deletions);
});
