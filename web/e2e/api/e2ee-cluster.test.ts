// End-to-end encryption on three nodes. E2EE_RUNS sets the number of seeded runs, and E2EE_SEED the first seed.
// @module-tag cluster

import { ServerClient, uuidv7, type ClaimedKeys, type DeviceInbox } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ask } from '../../sdk/src/rest';
import { range } from '../src/backend';
import { Group } from '../src/group';
import { KeyDevices, retrying } from '../src/key-device';
import { KeyRun, type Totals } from '../src/key-run';
import { until } from '../src/notified';

const FIRST = Number(process.env.E2EE_SEED ?? 1);
const SEEDS = range(FIRST, FIRST + Number(process.env.E2EE_RUNS ?? 10) - 1);
/** Runs of a batch proceed together and share one node kill. */
const BATCH = 10;
const STEPS = 10;

let group: Group, apiKey: string;
const totals: Totals = {};
const serverAt = (node: number) => new ServerClient({ base: group.urls[node % 3]!, apiKey });

beforeAll(async () => {
  group = await Group.start(3, { HUBBUB_LIMITS_UNAUTHENTICATED_PER_ADDRESS_MAX: '1000', HUBBUB_AUTH_DIRECTORY: 'all' });
  apiKey = await until(() => group.command(0, ['apikey', 'create']).trim());
});
afterAll(async () => {
  if (process.env.E2EE_RUNS) console.table(totals);
  await group?.stop();
});

test('across nodes each one-time key is claimed once, and an inbox has one order', async () => {
  const [user, device] = [await new KeyDevices(serverAt(0), group.urls).user(), uuidv7()];
  const { access } = await serverAt(0).issueToken(user);
  const call = <T>(node: number, method: string, path: string, body?: object) =>
    retrying(() => ask<T>(group.urls[node % 3]!, `/v1/keys/${path}`, access, { method, body }));
  const keys = range(10, 29).map((n) => ({ id: `k${n}`, key: 'key' }));
  await call(0, 'PUT', `devices/${device}`, { keys: '{"keys":{}}', pre_keys: { keys, fallback: { id: 'last', key: 'key' } } });
  const claims = await Promise.all(range(1, 24).map((n) => call<ClaimedKeys>(n, 'POST', 'claim', { devices: [{ user, device }] })));
  expect(claims.map((claim) => claim.keys[0]!.key.id).toSorted()).toEqual([...keys.map(({ id }) => id), 'last', 'last', 'last', 'last']);

  const send = (n: number) => call(n, 'POST', 'messages', { id: `${n}`, messages: [{ to: { user, device }, data: `${n}`.padEnd(4_000) }] });
  await Promise.all(range(1, 24).map(send));
  const inboxes = await Promise.all(range(0, 2).map((n) => call<DeviceInbox>(n, 'GET', `devices/${device}/inbox`)));
  expect(inboxes).toEqual([inboxes[0], inboxes[0], inboxes[0]]);
  expect(inboxes[0]!.messages.map(({ seq }) => seq)).toEqual(range(1, 24));
  expect(inboxes[0]!.messages.map(({ data }) => Number(data)).toSorted((a, b) => a - b)).toEqual(range(1, 24));
});

test.each(SEEDS.filter((_, index) => index % BATCH === 0))(
  'seeded runs from %i decrypt what each device is entitled to, and nothing else',
  async (first) => {
    const [victim, killAt] = [first % 3, 2 + ((first * 3) % 7)];
    const runs = SEEDS.filter((seed) => seed >= first && seed < first + BATCH).map(
      (seed) => new KeyRun(seed, serverAt(victim + 1), group.urls, totals),
    );
    const all = (method: 'start' | 'step' | 'check' | 'close') => Promise.all(runs.map((run) => run[method]()));
    onTestFinished(() => all('close').then(() => undefined));
    await all('start');
    for (let step = 0; step < STEPS; step++)
      await Promise.all([all('step'), step === killAt && group.kill(victim).then(() => group.run(victim))]);
    await all('check');
    if (first === 1 && runs.length === BATCH) expect(Object.keys(totals)).toHaveLength(11);
  },
);
