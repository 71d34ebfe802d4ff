// Counts the database requests of one node while idle and per message. Point HUBBUB_BIN at each build to compare them.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { ScyllaProxy } from '../services/cassandra/proxy';
import { Cassandra } from '../services/cassandra/server';
import { Api } from '../src/api';
import { HubbubNode } from '../src/node';

const [ROOMS, ROUNDS, WINDOW_MS] = [4, 150, 30_000];

test('requests per message', { timeout: 900_000 }, async () => {
  const db = await Cassandra.start();
  onTestFinished(() => db.stop());
  const proxy = await ScyllaProxy.start(db.address);
  onTestFinished(() => proxy.stop());
  const env = await db.keyspace();
  await db.useFewSlots(env);
  proxy.config.commitlog_sync = 'batch';
  const node = await HubbubNode.start([], {
    ...env,
    HUBBUB_CQL_CONTACT_POINTS: proxy.address,
    HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE: '60000',
  });
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const rooms = await Promise.all(Array.from({ length: ROOMS }, () => api.room(ann, 'group', { name: 'busy' }, [ben])));
  const post = async (room: string) => {
    const headers = { authorization: `Bearer ${ann.access}`, 'content-type': 'application/json' };
    const response = await fetch(`${node.url}/v1/rooms/${room}/messages`, { method: 'POST', headers, body: '{"text":"hello"}' });
    expect(await response.text()).toContain('"seq"');
  };
  const count = async (label: string, work: () => Promise<unknown>) => {
    const [kinds, start, before] = [new Map<string, number>(), Date.now(), proxy.requests];
    let last = before;
    proxy.intercept = ({ text }) => {
      const kind = `${text.split(' ')[0]} ${/\.(\w+)/.exec(text)?.[1]}`;
      kinds.set(kind, (kinds.get(kind) ?? 0) + proxy.requests - last);
      last = proxy.requests;
      return undefined;
    };
    await work();
    console.log(`${label}: ${proxy.requests - before} requests in ${Date.now() - start} ms`, [...kinds].join('; '));
  };
  await Promise.all(rooms.map(post));
  await sleep(WINDOW_MS);
  await count('idle', () => sleep(WINDOW_MS));
  await count(`${ROOMS * ROUNDS} messages`, async () => {
    for (let round = 0; round < ROUNDS; round++) await Promise.all([sleep(WINDOW_MS / ROUNDS), ...rooms.map(post)]);
  });
});
