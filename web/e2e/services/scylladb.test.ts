// A node on Cassandra, behind the proxy that applies ScyllaDB's restrictions. The tests share one keyspace and run in order.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { query } from './cassandra/client';
import { CODE, error, int, long, scalar, TYPE, VOID } from './cassandra/protocol';
import { ScyllaProxy } from './cassandra/proxy';
import { Cassandra, type Env, hex, hubbub } from './cassandra/server';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 400_000 });
const PATIENT = { timeout: 120_000, interval: 300 };
let db: Cassandra, proxy: ScyllaProxy, env: Env, node: HubbubNode, api: Api, ann: Person, room: string;

const admin = async (path: string) => (await fetch(node.admin + path)).text();

async function postOnce(text: string) {
  const headers = { authorization: `Bearer ${ann.access}`, 'idempotency-key': text, 'content-type': 'application/json' };
  return (await fetch(`${node.url}/v1/rooms/${room}/messages`, { method: 'POST', headers, body: JSON.stringify({ text }) })).json();
}

beforeAll(async () => {
  db = await Cassandra.start();
  proxy = await ScyllaProxy.start(db.address);
  proxy.config.commitlog_sync_period_in_ms = 300;
  env = await db.keyspace(proxy.address);
  await db.useFewSlots(env);
  node = await HubbubNode.start([], { ...env, HUBBUB_STORE_SEGMENT_BLOCKS: '4', HUBBUB_STORE_SEGMENT_MS: '1000' });
  api = new Api(node.url);
  ann = await api.person('Ann');
  room = await api.room(ann, 'group', { name: 'general' }, []);
});
afterEach(() => {
  proxy.intercept = undefined;
  expect(proxy.violations.splice(0)).toEqual([]);
});
afterAll(async () => {
  await node?.stop();
  proxy?.stop();
  await db?.stop();
});

test('rows lost in a power cut are written again, a failing trim is reported, and deleted text then leaves the journal', async () => {
  let cuts = 0;
  proxy.intercept = ({ text, values }) => {
    if (/^DELETE FROM \S+\.journal /.test(text)) return error(CODE.invalid, 'planted refusal');
    if (cuts > 0 || !text.includes('.history ') || !Buffer.concat(values).includes('survivor')) return undefined;
    cuts++;
    proxy.generation++;
    return VOID;
  };
  await postOnce('survivor');
  const { seq } = await api.post(ann, room, 'regretted');
  await api.ask('PATCH', `/v1/rooms/${room}/messages/${seq}`, ann, { text: 'regretted again' });
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, ann);

  await expect.poll(() => admin('/readyz'), PATIENT).toMatch(/"ok":true.*trim: failing for slot \d+.*planted refusal/);
  const metrics = await admin('/metrics');
  expect(metrics).toContain('hubbub_health_failing{check="trim"} 1');
  await expect.poll(() => admin('/metrics'), PATIENT).toContain('hubbub_health_failing{check="store"} 0');
  expect((await db.dump(env, ['journal'])).includes('regretted')).toBe(true);
  await expect.poll(() => cuts, PATIENT).toBe(1);

  proxy.intercept = undefined;
  await expect.poll(() => db.journalBlocks(env, 'regretted'), PATIENT).toBe(0);
  await expect.poll(() => admin('/readyz'), PATIENT).not.toContain('failing');
  const isStored = async (text: string) => (await db.dump(env, ['history', 'annotations'])).includes(text);
  expect(await isStored('survivor')).toBe(true);
  await expect.poll(() => isStored('regretted'), PATIENT).toBe(false);
  await node.end();
  expect([node.exitCode, proxy.overflows]).toEqual([0, 0]);
});

test('a node starts on the tombstones that the first release leaves behind', async () => {
  const thousand = (statement: (n: number) => string) =>
    db.query(env, `BEGIN UNLOGGED BATCH ${Array.from({ length: 1_000 }, (_, n) => statement(n)).join('; ')} APPLY BATCH`);
  // A slot that has never been trimmed. Its planted tombstones lie below its first segment, like real ones.
  const untrimmed = await db.query(env, 'SELECT slot FROM $.journal_segments WHERE segment = 1 ALLOW FILTERING');
  const segments = `FROM $.journal_segments WHERE slot = ${untrimmed[0]![0]!.readInt32BE()}`;
  const revocations = `FROM $.revocations WHERE partition_key = 0x${hex('revoked')}`;
  await thousand((n) => `DELETE ${segments} AND segment = ${-n}`);
  await thousand(() => `DELETE ${revocations} AND sort_key = 0x${randomBytes(16).toString('hex')}`);
  for (const rows of [segments, revocations]) await expect(db.query(env, `SELECT * ${rows}`)).rejects.toThrow('TOMBSTONES');

  await node.run();
  expect(await postOnce('survivor')).toMatchObject({ seq: 2 });
  await api.post(ann, room, 'after the restart');
  expect(await api.texts(ann, room)).toEqual(['survivor', 'after the restart']);
  expect(await db.query(env, `SELECT * ${segments}`)).toHaveLength(1);
  await node.end();
  expect(node.exitCode).toBe(0);
});

test('verify reports clock skew, unreadable settings and a missing permission', async () => {
  expect(await hubbub(['schema', 'verify'], env)).not.toMatch(/clock|commit log/);
  proxy.intercept = ({ text }) => {
    if (text.includes('toUnixTimestamp')) return scalar(TYPE.bigint, long(Date.now() + 3_600_000));
    return text.includes('system.config') ? error(CODE.unauthorized, 'no SELECT permission') : undefined;
  };
  expect(await hubbub(['schema', 'verify'], env)).toMatch(/grant SELECT on system.config\nthe clock of database node/);
  proxy.intercept = ({ text }) => (text.includes('schema_migrations') ? error(CODE.unauthorized, 'no SELECT permission') : undefined);
  await expect(hubbub(['schema', 'verify'], env)).rejects.toThrow('no SELECT permission; grant SELECT and MODIFY');
});

test('migrate explains a keyspace that uses tablets', async () => {
  const name = `${env.HUBBUB_CQL_KEYSPACE}_tablets`;
  await query(proxy.address, `CREATE KEYSPACE "${name}" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`);
  await expect(hubbub(['schema', 'migrate'], { ...env, HUBBUB_CQL_KEYSPACE: name })).rejects.toThrow('set cql.keyspace to a new name');
  expect(proxy.violations.splice(0)).toHaveLength(1);
});

test('a new keyspace has tablets only if conditional writes work on them, and that is no finding', async () => {
  expect(proxy.tabletKeyspaces).not.toContain(env.HUBBUB_CQL_KEYSPACE);
  const recent = await ScyllaProxy.start(db.address);
  recent.features.push('LWT_WITH_TABLETS');
  recent.intercept = ({ text }) => (text.startsWith('SELECT initial_tablets') ? scalar(TYPE.int, int(0)) : undefined);
  try {
    const onTablets = await db.keyspace(recent.address);
    expect([...recent.tabletKeyspaces]).toEqual([onTablets.HUBBUB_CQL_KEYSPACE]);
    expect(await hubbub(['schema', 'verify'], onTablets)).not.toContain('tablets');
    expect(recent.violations).toEqual([]);
  } finally {
    recent.stop();
  }
});

test('migrate explains that tablets need a rack for each replica', async () => {
  const reason = 'Replication factor 3 exceeds the number of racks (1) in dc datacenter1';
  proxy.intercept = ({ text }) => (text.startsWith('CREATE KEYSPACE') ? error(CODE.invalid, reason) : undefined);
  const migrated = hubbub(['schema', 'migrate', '--replication', '1'], { ...env, HUBBUB_CQL_KEYSPACE: `${env.HUBBUB_CQL_KEYSPACE}_racks` });
  await expect(migrated).rejects.toThrow('give each replica a rack of its own');
});

/** Makes the proxy look like a Cassandra with one setting changed. Without a value, the role may not read the settings. */
function imitateCassandra(name: string, value?: string): void {
  const settings: Record<string, string | undefined> = { commitlog_sync: 'batch', paxos_variant: 'v2', [name]: value };
  proxy.intercept = ({ text }) => {
    if (text.startsWith('SELECT supported_features')) return error(CODE.invalid, 'Undefined column name');
    const asked = /FROM system\.config WHERE name = '(commitlog_sync|paxos_variant)'/.exec(text)?.[1];
    if (!asked) return undefined;
    return settings[asked] ? scalar(TYPE.text, Buffer.from(settings[asked])) : error(CODE.unauthorized, 'no SELECT permission');
  };
}

test.each([
  ['commitlog_sync', 'periodic', 'set commitlog_sync to batch'],
  ['commitlog_sync', undefined, 'grant SELECT on system_views.settings'],
  ['paxos_variant', 'v2_without_linearizable_reads', 'set paxos_variant to v2'],
])('a Cassandra whose %s is %s is refused, unless the risk is accepted', async (name, value, advice) => {
  imitateCassandra(name, value);
  const another = {
    ...env,
    HUBBUB_NODE_DATA_DIR: join(node.directory, 'another'),
    HUBBUB_LISTEN_HTTP: '127.0.0.1:0',
    HUBBUB_LISTEN_ADMIN: '127.0.0.1:0',
  };
  for (const command of [['serve'], ['schema', 'migrate'], ['schema', 'verify']]) {
    await expect(hubbub(command, another)).rejects.toThrow(advice);
  }
  expect(await hubbub(['schema', 'status'], another)).toContain('done');
  expect(await hubbub(['schema', 'migrate'], { ...another, HUBBUB_CQL_ACCEPT_DATA_LOSS: 'true' })).toContain('up to date');
});

test('a node keeps serving, and reports it, while a database node runs with an unsafe commit log', async () => {
  let posts = 0;
  const healthAfterPost = async (): Promise<string> => {
    expect(await postOnce(`while unsafe ${posts++}`)).toHaveProperty('seq');
    return admin('/readyz');
  };
  await node.run();
  imitateCassandra('commitlog_sync', 'periodic');
  proxy.generation++;
  await expect.poll(healthAfterPost, { timeout: 60_000, interval: 1000 }).toContain('set commitlog_sync to batch');
  proxy.intercept = undefined;
  proxy.generation++;
  await expect.poll(healthAfterPost, { timeout: 60_000, interval: 1000 }).not.toContain('commitlog_sync');
});

test('a certificate may name the contact point instead of its address', async () => {
  const certify = (name: string) => {
    const [cert, key] = [join(node.directory, `${name}.pem`), join(node.directory, `${name}.key`)];
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=database';
    const extensions = '-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE';
    execFileSync('openssl', [...`${request} ${extensions}`.split(' '), '-keyout', key, '-out', cert], { stdio: 'pipe' });
    return { path: cert, cert: readFileSync(cert), key: readFileSync(key) };
  };
  const [own, foreign] = [certify('own'), certify('foreign')];
  const secure = await ScyllaProxy.start(db.address, own);
  const status = (host: string, authority: string) =>
    hubbub(['schema', 'status'], {
      ...env,
      HUBBUB_CQL_CONTACT_POINTS: secure.address.replace('127.0.0.1', host),
      HUBBUB_CQL_TLS_CA: authority,
    });
  try {
    expect(await status('localhost', own.path)).toContain('journal  done');
    await expect(status('127.0.0.1', own.path)).rejects.toThrow('check cql.tls_ca and the host names');
    await expect(status('localhost', foreign.path)).rejects.toThrow('certificate');
  } finally {
    secure.stop();
  }
});
