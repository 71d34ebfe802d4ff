// What an operator can find out about a node's outside services.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HubbubNode } from './node';
import { program } from './program';

export const logOf = (node: HubbubNode): string => readFileSync(join(node.directory, 'node.log'), 'utf8');

export const readinessOf = async (node: HubbubNode): Promise<string> => (await fetch(`${node.admin}/readyz`)).text();

/** Runs `config check --connect`, and returns each service's problem, its warning or `ok`. */
export function checkServices(env: Record<string, string>, flags: string[] = []): Promise<Record<string, string>> {
  return new Promise((resolve, reject) => {
    execFile(program(), ['--json', 'config', 'check', '--connect', ...flags], { env }, (failure, stdout, stderr) => {
      if (!stdout) return reject(new Error(stderr));
      const { ok, services } = JSON.parse(stdout) as {
        ok: boolean;
        services: { service: string; problem: string | null; warning?: string }[];
      };
      if (ok === Boolean(failure) || stdout.includes('canary-q7x')) return reject(new Error(`wrong exit code, or a secret: ${stdout}`));
      resolve(
        Object.fromEntries(services.map(({ service, problem, warning }) => [service, problem ?? (warning ? `warning: ${warning}` : 'ok')])),
      );
    });
  });
}
