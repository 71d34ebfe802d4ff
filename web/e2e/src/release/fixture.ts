// Starts this build's node on a data directory in tests/release.

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { HubbubNode } from '../node';

const FIXTURES = resolve(import.meta.dirname, '../../../../tests/release');

export const PASSWORD = 'release fixture password';
/** The first release had none of the features that these tests use. */
export const RELEASES: string[] = readdirSync(FIXTURES).filter(
  (name) => name !== 'f27fe53' && existsSync(join(FIXTURES, name, 'embedded.tar.gz')),
);
/** The releases from 0.5.0 on. */
export const LEVEL_3_RELEASES: string[] = RELEASES.filter((name) => !['a2615025', 'c6a075ac', '21e59790'].includes(name));
/** The releases from 0.6.0 on. */
export const LEVEL_4_RELEASES: string[] = LEVEL_3_RELEASES.filter((name) => name !== 'd0518bf8');

export interface Manifest {
  users: Record<'ada' | 'ben' | 'customer', string>;
  rooms: Record<
    'acme' | 'secret' | 'cached' | 'group' | 'order' | 'pushed' | 'data_only' | 'batched' | 'widget' | 'stream' | 'uploads',
    string
  >;
  environment: Record<string, string>;
  api_keys: Record<'api-key', string>;
  /** Like the room `pushed`, from 0.4.0 on. */
  push_tokens: Record<'fcm' | 'apns', string>;
  webhook: { id: string; secret: string };
  /** Like `batch_webhook` and the rooms `data_only`, `batched`, `widget` and `stream`, from 0.5.0 on. */
  data_only_token: string;
  batch_webhook: { id: string; secret: string };
}

export const fixturePath = (release: string, name: string): string => join(FIXTURES, release, name);

/** Parses a file that was unpacked beside the node's data. */
export const unpacked = <T>(node: HubbubNode, name: string): T => JSON.parse(readFileSync(join(node.directory, name), 'utf8')) as T;

export async function startOn(release: string, archive: string, env: Record<string, string> = {}): Promise<[HubbubNode, Manifest]> {
  const node = await HubbubNode.create([], { ...env });
  execFileSync('tar', ['-xzf', fixturePath(release, `${archive}.tar.gz`), '-C', node.directory]);
  const manifest = unpacked<Manifest>(node, 'manifest.json');
  Object.assign(node.env, manifest.environment);
  await node.run();
  return [node, manifest];
}
