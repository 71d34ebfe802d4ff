// What the cluster page derives from the server's report.

import type { ClusterNode, ClusterStatus, NodeHealth } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { linesOf, MEASURES, STEP_MS } from '../src/cluster/series';
import { isHealthy, limitationsOf, sharesOf, verdictOf } from '../src/cluster/status';

function node(id: number, changes: Partial<NodeHealth> = {}): ClusterNode {
  const health = { ready: true, problems: [], limitations: [], connections: 0, memory_bytes: 0, ...changes };
  return { node: id, address: '', zone: '', release: '', state: 'active', voter: true, health };
}

const STATUS: ClusterStatus = {
  node: 1,
  leader: 1,
  nodes: [node(1), node(4)],
  owners: [4, 1, 4, 4],
  moving: [2],
  backlogs: [],
  history: [],
};

test('each node gets one arc, with its moving slots', () => {
  expect(sharesOf(STATUS)).toMatchObject([
    { start: 0, slots: 1, moving: 0 },
    { start: 1, slots: 3, moving: 1 },
  ]);
});

test.each<[string, string, Partial<ClusterStatus>]>([
  ['a feature that is off', 'healthy', { nodes: [node(1, { limitations: ['files: off'] })] }],
  ['a single node without a leader', 'healthy', { nodes: [node(1)], leader: undefined }],
  ['a backup that succeeded after a failure', 'healthy', { backup_failed_at: 1, backup_succeeded_at: 2 }],
  ['a failed backup', 'degraded', { backup_failed_at: 1 }],
  ['a failing check on a ready node', 'degraded', { nodes: [node(1, { problems: ['mail: timed out'] })] }],
  ['a node that does not respond', 'degraded', { nodes: [{ ...node(1), health: undefined }] }],
  ['a late queue', 'degraded', { backlogs: [{ kind: 'job', name: 'mail', lag_ms: 61_000, failing: 0 }] }],
  ['a cluster without a leader', 'noQuorum', { leader: undefined }],
])('%s is %s', (_, verdict, changes) => {
  expect(verdictOf({ ...STATUS, ...changes })).toBe(verdict);
});

test.each(['quorum: a voter is down', 'release: node 2 is outdated'])('"%s" needs attention, but its reporter is healthy', (problem) => {
  const reporter = node(1, { problems: [problem] });
  expect([isHealthy(reporter), verdictOf({ ...STATUS, nodes: [reporter] })]).toEqual([true, 'degraded']);
});

test('a limitation is listed once, with its nodes', () => {
  const nodes = [node(1, { limitations: ['a', 'b'] }), node(2, { limitations: ['a'] })];
  expect(Object.fromEntries(limitationsOf(nodes))).toEqual({ a: [1, 2], b: [1] });
});

test('a line breaks at missing samples and at steps without deliveries', () => {
  const load = { connections: 0, messages: 0, cpu_ms: 0, memory_bytes: 0, delivery_us: 8000 };
  const samples = [0, 1, 2, 3, 5].map((step) => ({ ...load, at: step * STEP_MS, deliveries: step === 2 ? 0 : 2 }));
  expect(linesOf(samples, MEASURES.latency).map((line) => line.map(({ value }) => value))).toEqual([[4, 4], [4], [4]]);
});
