// Lets Docker Compose resolve compose.yaml, and gives the resulting variables to the server. No container starts.

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { condaProgram } from '../services/conda';
import { program } from '../src/program';

const SOURCE = resolve(import.meta.dirname, '../../../deploy/compose');
const NODES = ['node', 'node-on-cassandra', 'schema', 'node-on-scylla', 'schema-on-scylla'];

function runCompose(args: string[], dotenv: string[], shell: Record<string, string>): string {
  const cwd = mkdtempSync(join(tmpdir(), 'hubbub-compose-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const name of ['compose.yaml', 'variables.env', 'loopback.env']) copyFileSync(join(SOURCE, name), join(cwd, name));
  if (dotenv.length > 0) writeFileSync(join(cwd, '.env'), dotenv.join('\n'));
  const [compose, env] = [condaProgram('docker-compose=5.5', 'docker-compose'), { PATH: process.env.PATH, HOME: cwd, ...shell }];
  return execFileSync(compose, args, { cwd, env, encoding: 'utf8' });
}

function environments(dotenv: string[], shell: Record<string, string>): Record<string, string>[] {
  const { services } = JSON.parse(runCompose(['--profile', '*', 'config', '--format', 'json'], dotenv, shell));
  return NODES.map((name) => services[name].environment);
}

const printedConfig = (env: Record<string, string>) => execFileSync(program(), ['config', 'print'], { env, encoding: 'utf8' });

test.each([
  [[], [], ['node']],
  [['core'], [], ['node']],
  [['core', 'redis'], [], ['node', 'redis']],
  [['observability'], [], ['grafana', 'prometheus']],
  [['cassandra'], [], ['cassandra', 'node-on-cassandra', 'schema']],
  [[], ['COMPOSE_PROFILES=scylla'], ['node-on-scylla', 'schema-on-scylla', 'scylla']],
])('the profiles %j and the .env %j select %j', (profiles: string[], dotenv: string[], services: string[]) => {
  const selected = runCompose([...profiles.flatMap((name) => ['--profile', name]), 'config', '--services'], dotenv, {});
  expect(selected.trim().split('\n').sort()).toEqual(services);
});

test('settings in .env and in the shell reach every node', () => {
  const key = Buffer.alloc(32, 7).toString('base64');
  const dotenv = [`HUBBUB_ENCRYPTION_KEY=${key}`, 'HUBBUB_TRACE_RATIO=0.5', 'HUBBUB_FILES_S3_BUCKET=chat', 'HUBBUB_FILES_DIR='];
  for (const env of environments(dotenv, { HUBBUB_TRACE_RATIO: '0.25', HUBBUB_CALLS_TURN_SECRET_FILE: '/dev/null' })) {
    expect(env).toMatchObject({ HUBBUB_ENCRYPTION_KEY: key, HUBBUB_CALLS_TURN_SECRET_FILE: '/dev/null' });
    expect(printedConfig(env)).toMatch(/^s3_bucket = "chat".*^ratio = 0\.25/ms);
  }
});

test('services.env gives every node the bucket and OpenSearch', () => {
  for (const env of environments([readFileSync(join(SOURCE, 'services.env'), 'utf8'), 'HUBBUB_FILES_S3_SECRET=canary-q7x'], {})) {
    const config = printedConfig(env);
    for (const line of ['dir = ""', 's3_endpoint = "http://s3:8333"', 'opensearch_url = "http://opensearch:9200"']) {
      expect(config).toContain(`\n${line}`);
    }
  }
});

test('every key that the server prints can be set', () => {
  let section = '';
  const shell: Record<string, string> = {};
  for (const [, heading, key] of printedConfig({}).matchAll(/^\[(\w+)\]|^(\w+) =/gm)) {
    if (heading) section = heading;
    else shell[`HUBBUB_${section}_${key}`.toUpperCase()] = 'set';
  }
  const [env = {}] = environments([], shell);
  expect(Object.keys(shell).filter((name) => env[name] !== 'set')).toEqual(['HUBBUB_LISTEN_ADMIN']);
});

test('a node trusts private addresses as proxies only while it is published on loopback', () => {
  const trusted = (dotenv: string[]) => environments(dotenv, {})[0]?.HUBBUB_EDGE_TRUSTED_PROXIES;
  expect(trusted(['HUBBUB_LOOPBACK_PORT=81'])).toContain('172.16.0.0/12');
  expect(trusted(['HUBBUB_PORT=0.0.0.0:443'])).toBeUndefined();
  expect(trusted(['HUBBUB_EDGE_TRUSTED_PROXIES=192.0.2.1'])).toBe('192.0.2.1');
});

test('an unset variable overrides neither the image nor hubbub.toml, and one for Compose stays out', () => {
  for (const env of environments([], { HUBBUB_PORT: '81' })) {
    for (const name of ['HUBBUB_NODE_DATA_DIR', 'HUBBUB_AUTH_SIGNUP', 'HUBBUB_PORT']) expect(env).not.toHaveProperty(name);
  }
});
