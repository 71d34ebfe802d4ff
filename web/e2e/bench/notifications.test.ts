// Measures push latency, CPU time per push, and the effect of @channel on another room. MEMBERS sets the size of the room.

import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { LOOPBACK, notificationsOf } from '../src/notified';
import { PushDevice } from '../src/push-service';
import { cpuMs, summary } from './usage';

const MEMBERS = Number(process.env.MEMBERS ?? 10_000);
const SAMPLES = Number(process.env.SAMPLES ?? 200);
const SECRET = randomBytes(32).toString('hex');

/** Token exchange creates a user without hashing a password. */
async function exchange(api: Api, sub: string): Promise<Person> {
  const signed = [{ alg: 'HS256' }, { iss: 'bench', sub, exp: Math.floor(Date.now() / 1000) + 600 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const token = `${signed}.${createHmac('sha256', SECRET).update(signed).digest('base64url')}`;
  const { user, access } = await api.ask<{ user: string; access: string }>('POST', '/v1/auth/exchange', null, { token });
  return { id: user, access, name: sub, display: sub, password: '' };
}

async function sample(more: (count: number) => boolean, action: () => Promise<unknown>) {
  const ms: number[] = [];
  while (more(ms.length)) {
    const start = performance.now();
    await action();
    ms.push(performance.now() - start);
    await sleep(5);
  }
  return summary(ms);
}

test('notification targets', { timeout: 600_000 }, async () => {
  let pushes = 0;
  const sink = createServer((_, response) => {
    pushes += 1;
    response.writeHead(201).end();
  }).listen(0, '127.0.0.1');
  const node = await HubbubNode.start([], {
    ...LOOPBACK,
    HUBBUB_JWT_ISSUER: 'bench',
    HUBBUB_JWT_SECRET: SECRET,
    HUBBUB_AUTH_CONTACTS: 'all',
  });
  onTestFinished(async () => {
    await node.stop();
    sink.close();
  });
  const api = new Api(node.url);
  const ann = await exchange(api, 'ann');
  const workspace = await api.room(ann, 'workspace', { name: 'all' }, []);
  const [room, other] = [await api.room(ann, 'channel', { name: 'all', workspace }, []), await api.room(ann, 'group', {}, [])];
  const { subscription } = new PushDevice(`http://127.0.0.1:${(sink.address() as AddressInfo).port}/`, '');
  let [started, member] = [0, ''];
  const enrol = async () => {
    while (started < MEMBERS) {
      const person = await exchange(api, `user${started++}`);
      await notificationsOf(node.url, person).subscribe(subscription);
      for (const each of [workspace, room]) await api.ask('PUT', `/v1/rooms/${each}/members/${person.id}`, ann, {});
      member = person.id;
    }
  };
  await Promise.all(Array.from({ length: 32 }, enrol));

  const mention = () => Promise.all([once(sink, 'request'), api.post(ann, room, `<@${member}>`)]);
  await mention();
  console.log('post to push request:', await sample((count) => count < SAMPLES, mention));
  await sleep(4_000);

  const ack = () => api.post(ann, other, 'ping');
  console.log('ack in another room, idle:', await sample((count) => count < 2 * SAMPLES, ack));
  pushes = 0;
  await api.post(ann, room, '<@channel>');
  console.log(`ack in another room, @channel to ${MEMBERS}:`, await sample(() => pushes < MEMBERS, ack));
  await sleep(4_000);

  const [before, start] = [cpuMs(node), performance.now()];
  pushes = 0;
  for (let round = 0; round < 4; round++) await api.post(ann, room, '<@channel>');
  await expect.poll(() => pushes, { timeout: 600_000 }).toBeGreaterThanOrEqual(4 * MEMBERS);
  const seconds = (performance.now() - start) / 1000;
  await sleep(4_000);
  console.log(`${pushes} pushes in ${seconds.toFixed(1)} s, using ${cpuMs(node) - before} ms of CPU with their follow-up jobs`);
});
