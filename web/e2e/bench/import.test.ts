// Import speed, its memory at ten times the size, and the cost of encryption at rest. MESSAGES sets the larger size. Linux only.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { jsonLines } from '../src/exports';
import { program } from '../src/program';

const MESSAGES = Number(process.env.MESSAGES ?? 1_000_000);

async function measure(messages: number, key = '') {
  const cwd = mkdtempSync(join(tmpdir(), 'hubbub-bench-'));
  const line = (_: unknown, n: number) => ({ ts: 1_600_000_000 + n, user: `user${n % 50}`, text: randomBytes(64).toString('hex') });
  writeFileSync(join(cwd, 'input'), jsonLines(Array.from({ length: messages }, line)));
  const [started, result] = [performance.now(), { messages, perSecond: 0, cpuSeconds: 0, peakMb: 0 }];
  const child = spawn(program(), ['--json', 'import', 'input', '--room', 'bench'], { cwd, env: { HUBBUB_ENCRYPTION_KEY: key } });
  const sampler = setInterval(() => {
    const [status, stat] = ['status', 'stat'].map((name) => readFileSync(`/proc/${child.pid}/${name}`, 'utf8'));
    result.peakMb = Math.max(result.peakMb, Number(/VmHWM:\s*(\d+)/.exec(status!)?.[1] ?? 0) >> 10);
    result.cpuSeconds = (Number(stat!.split(' ')[13]) + Number(stat!.split(' ')[14])) / 100;
  }, 50);
  const [report] = await Promise.all([json(child.stdout), once(child, 'exit').then(() => clearInterval(sampler))]);
  result.perSecond = Math.round((messages * 1000) / (performance.now() - started));
  rmSync(cwd, { recursive: true });
  expect(report).toMatchObject({ messages });
  return result;
}

test('offline import of 128-byte messages', { timeout: 3_600_000 }, async () => {
  const [small, large] = [await measure(MESSAGES / 10), await measure(MESSAGES)];
  const encrypted = await measure(MESSAGES, randomBytes(32).toString('base64'));
  console.table({ small, large, encrypted });
  console.log({ memoryRatio: large.peakMb / small.peakMb, encryptionCpuRatio: encrypted.cpuSeconds / large.cpuSeconds });
});
