// Runs an operator command without blocking the event loop, so that fetch still retires its idle connections in time.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { HubbubNode } from './node';
import { program } from './program';

/** Returns the standard output. */
export async function runCommand(node: HubbubNode, words: string[]): Promise<string> {
  const env = { ...process.env, ...node.env };
  return (await promisify(execFile)(program(), [...words, '--config', join(node.directory, 'hubbub.toml')], { env })).stdout;
}
