// Three nodes under ScyllaDB's restrictions and default commit log, while nodes die and the database loses power.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { VOID } from '../services/cassandra/protocol';
import { ScyllaProxy } from '../services/cassandra/proxy';
import { Cassandra } from '../services/cassandra/server';
import { Api, type Person } from '../src/api';
import { freePort, HubbubNode } from '../src/node';

const PATIENT = { timeout: 300_000, interval: 1_000 };

/** Posts numbered messages to one room, retrying each on the next node until it is acknowledged. */
class Writer {
  readonly acknowledged: [number, string][] = [];
  private stopped = false;
  private readonly done: Promise<void>;

  constructor(
    nodes: HubbubNode[],
    author: Person,
    readonly room: string,
  ) {
    this.done = this.run(nodes, author);
  }

  stop() {
    this.stopped = true;
    return this.done;
  }

  private async run(nodes: HubbubNode[], author: Person) {
    for (let turn = 0, key = randomUUID(), failures = 0; !this.stopped || (failures > 0 && failures < 100); turn++) {
      const text = `chaos ${this.acknowledged.length}`;
      const headers = { authorization: `Bearer ${author.access}`, 'idempotency-key': key, 'content-type': 'application/json' };
      const url = `${nodes[turn % nodes.length]!.url}/v1/rooms/${this.room}/messages`;
      const { seq } = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ text }) })
        .then((response) => response.json())
        .catch(() => ({}));
      if (seq) this.acknowledged.push([seq, text]);
      [key, failures] = seq ? [randomUUID(), 0] : [key, failures + 1];
      await sleep(1_000);
    }
  }
}

async function history(api: Api, reader: Person, room: string) {
  const messages: [number, string][] = [];
  for (;;) {
    const path = `/v1/rooms/${room}/messages?limit=200&after=${messages.at(-1)?.[0] ?? 1}`;
    const { events } = await api.ask<{ events: { seq: number; body: { message: { text: string } } }[] }>('GET', path, reader);
    if (events.length === 0) return messages;
    for (const { seq, body } of events) messages.push([seq, body.message.text]);
  }
}

test('nothing is lost, duplicated or reordered, the journals shrink, and every node exits with 0', { timeout: 1_200_000 }, async () => {
  const db = await Cassandra.start();
  onTestFinished(() => db.stop());
  const proxy = await ScyllaProxy.start(db.address);
  onTestFinished(() => proxy.stop());
  const env = await db.keyspace(proxy.address);
  await db.useFewSlots(env);
  const nodes: HubbubNode[] = [];
  while (nodes.length < 3) {
    const cluster = {
      HUBBUB_CLUSTER_LISTEN: `127.0.0.1:${await freePort()}`,
      HUBBUB_STORE_SEGMENT_BLOCKS: '8',
      HUBBUB_STORE_SEGMENT_MS: '10000',
    };
    const node = await HubbubNode.start([], { ...env, ...cluster });
    onTestFinished(() => node.stop());
    nodes.push(node);
  }
  const api = new Api(nodes[0]!.url);
  const ann = await api.person('Ann');
  const writers: Writer[] = [];
  onTestFinished(() => writers.forEach((writer) => void writer.stop()));
  while (writers.length < 6) writers.push(new Writer(nodes, ann, await api.room(ann, 'group', { name: 'chaos' }, [])));

  const progress = async () => {
    const goals = writers.map(({ acknowledged }) => acknowledged.length + 5);
    await expect.poll(() => writers.every(({ acknowledged }, n) => acknowledged.length >= goals[n]!), PATIENT).toBe(true);
  };
  /** From the next write to `table`, half a second of plain writes is acknowledged and lost. Then the database restarts. */
  const cutPower = async (table: string) => {
    await new Promise<void>((begin) => {
      let isLosing = false;
      proxy.intercept = ({ text }) => {
        if (text.startsWith('SELECT') || text.includes(' IF ') || !(isLosing ||= text.includes(`.${table} `))) return undefined;
        begin();
        return VOID;
      };
    });
    await sleep(500);
    proxy.intercept = undefined;
    proxy.generation++;
    proxy.disconnect();
    await progress();
  };

  await cutPower('history');
  for (const node of nodes) {
    await node.kill();
    await progress();
    await node.run();
  }
  await cutPower('watermarks');
  await cutPower('journal');
  await nodes[1]!.end();
  expect(nodes[1]!.exitCode).toBe(0);
  await nodes[1]!.run();
  await progress();
  await Promise.all(writers.map((writer) => writer.stop()));

  const blocks = await db.journalBlocks(env, 'chaos');
  expect(blocks).toBeGreaterThan(0);
  await expect.poll(() => db.journalBlocks(env, 'chaos'), PATIENT).toBe(0);
  // After a restart of all nodes, history can come only from the tables.
  await Promise.all(nodes.map((node) => node.kill()));
  await Promise.all(nodes.map((node) => node.run()));
  const reader = {
    ...ann,
    ...(await api.ask<{ access: string }>('POST', '/v1/auth/login', null, {
      name: ann.name,
      password: ann.password,
      device: randomUUID(),
    })),
  };
  for (const { room, acknowledged } of writers) await expect.poll(() => history(api, reader, room), PATIENT).toEqual(acknowledged);
  for (const node of nodes) await node.end();
  expect([nodes.map((node) => node.exitCode), proxy.violations, proxy.overflows]).toEqual([[0, 0, 0], [], 0]);
  console.log(`${writers.flatMap((writer) => writer.acknowledged).length} messages; journal blocks fell from ${blocks} to 0`);
});
