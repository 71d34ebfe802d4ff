// Runs every conformance scenario for each SDK against one cluster. docs/integrate/conformance.md explains how to add a language.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism, loadavg } from 'node:os';
import { decode, encode } from '@msgpack/msgpack';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import WebSocket from 'ws';
import { until } from '../src/notified';
import { Cluster } from './conformance/cluster';
import type { Driver } from './conformance/driver-process';
import { selectDrivers } from './conformance/languages';
import { MUTANTS, withMutant } from './conformance/mutants';
import { FaultProxy, type Transport } from './conformance/proxy';
import { OPTIONAL_SCENARIOS, SCENARIOS } from './conformance/scenarios';
import { NodeKill } from './conformance/scenarios/node-kill';
import { pausing } from './conformance/scenarios/recovery';
import { Scene, type Scenario } from './conformance/scene';
import { TranscriptMismatch } from './conformance/transcript';

// Scenarios mostly wait, but on an overloaded machine too many at once push the cluster's latency beyond the clients' own timeouts.
const isOverloaded = loadavg()[0]! > 4 * availableParallelism();
// The timeout allows for a first build; each step of a scenario has a shorter one.
vi.setConfig({ maxConcurrency: isOverloaded ? 8 : 24, testTimeout: 540_000 });

interface Target {
  label: string;
  language: string;
  transport?: Transport;
}

const FALLBACKS: Transport[] = ['streaming', 'polling'];
const starters = selectDrivers(process.env);
const hasOptional = !('custom' in starters) || process.env.HUBBUB_CONFORMANCE_OPTIONAL === '1';
const drivers = new Map<string, Promise<Driver>>();
/** Only the TypeScript SDK has the HTTP fallback. */
const targets = Object.keys(starters).flatMap((language): Target[] => [
  { label: language, language },
  ...(language === 'typescript' ? FALLBACKS : []).map((transport) => ({
    label: `${language} over HTTP ${transport}`,
    language,
    transport,
  })),
]);
let cluster: Cluster;

/** A driver starts with its first test, so `-t LANGUAGE` builds no other package. */
async function run({ language, transport }: Target, scenario: Scenario): Promise<void> {
  if (!drivers.has(language)) drivers.set(language, starters[language]!());
  await Scene.run(cluster, await drivers.get(language)!, scenario, transport);
}

beforeAll(async () => {
  cluster = await Cluster.start();
  return () => cluster.stop();
});

afterAll(() => Promise.allSettled([...drivers.values()].map(async (driver) => (await driver).stop())));

describe('with all nodes running', () => {
  for (const [name, scenario] of Object.entries({ ...SCENARIOS, ...(hasOptional && OPTIONAL_SCENARIOS) })) {
    for (const target of targets) test.concurrent(`${target.label}: ${name}`, () => run(target, scenario));
  }

  // Only the Dart SDK can pause.
  for (const [name, scenario] of Object.entries('dart' in starters ? pausing : {})) {
    test.concurrent(`dart: ${name}`, () => run({ label: 'dart', language: 'dart' }, scenario));
  }

  for (const mutant of 'typescript' in starters ? MUTANTS : []) {
    test.concurrent(`a planted typescript bug is caught: ${mutant.bug}`, () =>
      withMutant(mutant, (driver) => expect(Scene.run(cluster, driver, SCENARIOS[mutant.scenario]!)).rejects.toThrow(TranscriptMismatch)));
  }

  // No bundled driver uses this encoding.
  test.concurrent('the proxy reads and rewrites MessagePack frames', async ({ onTestFinished }) => {
    const [user, proxy] = await Promise.all([cluster.user(), FaultProxy.start(cluster.urls)]);
    onTestFinished(() => proxy.stop());
    const room = await cluster.room(user);
    proxy.fromServer.add({
      name: 'rewrote an event',
      match: ({ event }) => event?.room === room,
      action: ({ event }, socket) => socket.toClient({ event: { ...event!, body: { message: { text: room } } } }),
    });
    const socket = new WebSocket(`${proxy.urls[0]!.replace('http', 'ws')}/v1/ws?level=4`, 'hubbub.v1.msgpack');
    const frames: unknown[] = [];
    socket.on('message', (data: Buffer) => frames.push(decode(data)));
    await once(socket, 'open');
    socket.send(encode({ hello: { token: await cluster.accessToken(user), device: randomUUID() } }));
    await until(() => expect(frames[0]).toMatchObject({ ready: { nodes: proxy.urls } }));
    await cluster.post(room, user, 'original');
    const { seq, at } = (await cluster.messages(room))[0]!;
    const event = { room: Buffer.from(room.replaceAll('-', ''), 'hex'), seq, at, body: { message: { text: room } } };
    await until(() => expect(frames).toContainEqual({ event: expect.objectContaining(event) }));
    expect(proxy.requests[0]).toHaveProperty('hello.device');
  });
});

// Last, because the node stays down.
describe('with a node killed', () => {
  const kill = new NodeKill();
  for (const target of targets) {
    test.concurrent(`${target.label}: a killed node under traffic`, () => kill.participate((scenario) => run(target, scenario)));
  }
});
