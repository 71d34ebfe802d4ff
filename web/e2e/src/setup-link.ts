// The set-up link in a node's log, with which a test's first user becomes the administrator.

import { existsSync, readFileSync } from 'node:fs';

/** By the node's URL. */
const logs = new Map<string, string>();
const claimed = new Set<string>();

export function registerLog(url: string, log: string): void {
  logs.set(url, log);
  claimed.delete(url);
}

export const setupCodeIn = (log: string): string | undefined => log.match(/(?<=\/signup#)setup_[\w-]+/g)?.at(-1);

/** The code of the newest link that the node has logged. */
export function setupCode(url: string): string | undefined {
  const log = logs.get(url);
  return log && existsSync(log) ? setupCodeIn(readFileSync(log, 'utf8')) : undefined;
}

/** Passes the code to a node's first successful sign-up, unless the node needs no set-up. */
export async function withSetupCode<T>(url: string, signUp: (code?: string) => Promise<T>): Promise<T> {
  if (claimed.has(url) || !logs.has(url)) return signUp();
  claimed.add(url);
  try {
    const server = (await (await fetch(`${url}/v1/server`)).json()) as { setup_required?: boolean };
    return await signUp(server.setup_required ? setupCode(url) : undefined);
  } catch (error) {
    claimed.delete(url);
    throw error;
  }
}
