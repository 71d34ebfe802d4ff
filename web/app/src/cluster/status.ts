// Derives what the cluster page shows from the server's report.

import type { Backlog, ClusterNode, ClusterStatus } from '@hubbub/sdk';

/** The threshold of the HubbubFeedBehind alert. */
const BEHIND_MS = 60_000;
/** The golden angle keeps neighbouring hues apart for any number of nodes. */
const HUE_STEP = 137.5;

/** A node's arc of the ring. `start` is the number of slots before it. */
export interface Share {
  node: ClusterNode;
  colour: string;
  start: number;
  slots: number;
  moving: number;
}

export function sharesOf({ nodes, owners, moving }: ClusterStatus): Share[] {
  let end = 0;
  return nodes.map((node, index) => {
    const slots = owners.filter((owner) => owner === node.node).length;
    end += slots;
    return {
      node,
      colour: node.health ? `oklch(0.62 0.11 ${180 + index * HUE_STEP})` : 'var(--ink-3)',
      start: end - slots,
      slots,
      moving: moving.filter((slot) => owners[slot] === node.node).length,
    };
  });
}

/** Every running node reports these problems, but they are about another member. */
const isAboutCluster = (problem: string): boolean => /^(quorum|release): /.test(problem);

export const isHealthy = ({ state, health }: ClusterNode): boolean =>
  state !== 'down' && !!health?.ready && health.problems.every(isAboutCluster);

export const isBehind = ({ lag_ms, failing }: Backlog): boolean => lag_ms > BEHIND_MS || failing > 0;

export const hasBackupFailed = (status: ClusterStatus): boolean => (status.backup_failed_at ?? 0) > (status.backup_succeeded_at ?? 0);

export function verdictOf(status: ClusterStatus): 'noQuorum' | 'degraded' | 'healthy' {
  if (status.leader === undefined && status.nodes.length > 1) return 'noQuorum';
  const hasNoProblem = status.nodes.every((node) => isHealthy(node) && !node.health?.problems.length);
  return hasNoProblem && !status.backlogs.some(isBehind) && !hasBackupFailed(status) ? 'healthy' : 'degraded';
}

/** Each limitation with the nodes that report it. */
export function limitationsOf(nodes: ClusterNode[]): Map<string, number[]> {
  const found = new Map<string, number[]>();
  for (const { node, health } of nodes) {
    for (const text of health?.limitations ?? []) found.set(text, [...(found.get(text) ?? []), node]);
  }
  return found;
}
