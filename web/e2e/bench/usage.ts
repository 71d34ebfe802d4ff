// Measurements that benchmarks share. Unlike elapsed time, CPU time hardly depends on what else the machine runs.

import { readFileSync } from 'node:fs';
import type { HubbubNode } from '../src/node';

/** The node's user and system time since it started, in steps of 10 ms. Linux only. */
export function cpuMs(node: HubbubNode): number {
  const fields = readFileSync(`/proc/${node.pid}/stat`, 'utf8').split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

export function summary(ms: number[]): string {
  const at = (share: number): string => ms.toSorted((a, b) => a - b)[Math.ceil(ms.length * share) - 1]!.toFixed(1);
  return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms (${ms.length} samples)`;
}
