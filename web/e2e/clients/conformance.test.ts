// Runs every conformance scenario for each SDK against one cluster. docs/integrate/conformance.md explains how to add a language.

import { afterAll, beforeAll, describe, test, vi } from 'vitest';
import { Cluster } from './conformance/cluster';
import type { Driver } from './conformance/driver-process';
import { selectDrivers } from './conformance/languages';
import { SCENARIOS } from './conformance/scenarios';
import { NodeKill } from './conformance/scenarios/node-kill';
import { Scene, type Scenario } from './conformance/scene';

// Scenarios mostly wait. The timeout allows for a first build; each step of a scenario has a shorter one.
vi.setConfig({ maxConcurrency: 24, testTimeout: 540_000 });

const starters = selectDrivers(process.env);
const drivers = new Map<string, Promise<Driver>>();
let cluster: Cluster;

/** A driver starts with its first test, so `-t LANGUAGE` builds no other package. */
async function run(language: string, scenario: Scenario): Promise<void> {
  if (!drivers.has(language)) drivers.set(language, starters[language]!());
  await Scene.run(cluster, await drivers.get(language)!, scenario);
}

beforeAll(async () => {
  cluster = await Cluster.start();
  return () => cluster.stop();
});

afterAll(() => Promise.allSettled([...drivers.values()].map(async (driver) => (await driver).stop())));

describe('with all nodes running', () => {
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    for (const language of Object.keys(starters)) test.concurrent(`${language}: ${name}`, () => run(language, scenario));
  }
});

// Last, because the node stays down.
describe('with a node killed', () => {
  const kill = new NodeKill();
  for (const language of Object.keys(starters)) {
    test.concurrent(`${language}: a killed node under traffic`, () => kill.participate((scenario) => run(language, scenario)));
  }
});
