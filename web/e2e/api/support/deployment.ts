// Runs the same tests on one node and on a cluster.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Group } from '../../src/group';
import { HubbubNode } from '../../src/node';

export interface Deployment {
  /** Equal on one node. */
  urls: [string, string];
  stop(): Promise<void>;
}

export async function oneNode(): Promise<Deployment> {
  const node = await HubbubNode.start();
  return { urls: [node.url, node.url], stop: () => node.stop() };
}

export async function twoNodes(): Promise<Deployment> {
  const files = mkdtempSync(join(tmpdir(), 'hubbub-files-'));
  const group = await Group.start(2, { HUBBUB_FILES_DIR: files });
  const stop = async (): Promise<void> => {
    await group.stop();
    rmSync(files, { recursive: true });
  };
  return { urls: [group.urls[0]!, group.urls[1]!], stop };
}
