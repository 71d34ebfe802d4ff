// HAProxy routes each tenant's sockets to one of three nodes, with the backend that docs/operate/tenant-routing.md shows.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ServerClient } from '@hubbub/sdk';
import { afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import WebSocket from 'ws';
import { WAIT_MS } from '../../deadlines';
import { Cluster, messagesOf } from '../clients/conformance/cluster';
import { decodeFrame, liveEvents, type ServerFrame } from '../clients/conformance/frames';
import { REPOSITORY } from '../clients/packages/cache';
import { range } from '../src/backend';
import { Proxy } from './proxy';

interface Tenant {
  host: string;
  tokens: string[];
  rooms: string[];
}

const NODES = [0, 1, 2];
const TENANTS = 6;
const USERS = 3;
const ROOMS = 6;
const ROUNDS = 4;
const RETRY = { timeout: WAIT_MS, interval: 200 };

const tenants: Tenant[] = [];
const sockets: WebSocket[] = [];
let cluster: Cluster;
let admins: string[];

/** A user's socket. It sends no receipts and shows no room, so that only posts are counted. */
class Device {
  readonly texts: string[] = [];
  private settle: (frame: ServerFrame) => void = () => {};

  private constructor(readonly socket: WebSocket) {
    socket.on('close', () => this.settle({}));
    socket.on('message', (data: Buffer) => {
      const frame: ServerFrame = decodeFrame(data, false);
      this.texts.push(...messagesOf(liveEvents(frame)).map(({ text }) => text));
      if (frame.heartbeat) socket.send(JSON.stringify(frame));
      if (frame.ready ?? frame.ok ?? frame.error) this.settle(frame);
    });
  }

  static async connect(proxy: Proxy, host: string, token: string): Promise<Device> {
    const socket = new WebSocket(`${proxy.url.replace('http', 'ws')}/v1/ws?level=6`, { headers: { host }, rejectUnauthorized: false });
    sockets.push(socket);
    await once(socket, 'open');
    const device = new Device(socket);
    expect(await device.request({ hello: { token, device: randomUUID() } })).toHaveProperty('ready');
    socket.send(JSON.stringify({ show: { rooms: [] } }));
    return device;
  }

  async post(room: string, text: string): Promise<void> {
    const post = { id: 1, room, cmid: randomUUID(), text };
    await vi.waitFor(async () => expect(await this.request({ post })).toHaveProperty('ok'), RETRY);
  }

  private request(frame: object): Promise<ServerFrame> {
    this.socket.send(JSON.stringify(frame));
    return new Promise((resolve) => (this.settle = resolve));
  }
}

async function createTenant(name: string): Promise<Tenant> {
  await cluster.request('POST', '/v1/server/rooms', { external_id: name, kind: 'workspace', settings: { name } });
  const server = new ServerClient({ base: cluster.urls[0]!, apiKey: cluster.apiKey, workspace: name });
  const members = await Promise.all(range(1, USERS).map(async (user) => (await server.upsertUser({ external_id: `user-${user}` })).id));
  const rooms = await Promise.all(range(1, ROOMS).map((room) => server.ensureRoom({ external_id: `room-${room}`, members })));
  const tokens = await Promise.all(members.map(async (user) => (await server.issueToken(user)).access));
  return { host: `${name}.chat.example.org`, tokens, rooms: rooms.map(({ id }) => id) };
}

async function startProxy(edit = (backend: string): string => backend): Promise<Proxy> {
  const guide = await readFile(join(REPOSITORY, 'docs/operate/tenant-routing.md'), 'utf8');
  let backend = /```haproxy\n(.*?)```/s.exec(guide)![1]!;
  for (const node of NODES) {
    const local = `${new URL(cluster.urls[node]!).host} port ${new URL(admins[node]!).port}`;
    backend = backend.replace(`10.0.0.${node + 1}:8080 port 9090`, local);
  }
  expect(backend.match(/(?<=^ +server \S+ )[^:]+/gm)).toEqual(NODES.map(() => '127.0.0.1'));
  const first = { url: cluster.urls[0]!, admin: admins[0]! };
  const proxy = await Proxy.start('HAProxy', first, (config) => config.replace(/^backend nodes.*/ms, edit(backend)));
  onTestFinished(() => proxy.stop());
  return proxy;
}

const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

async function metric(node: number, prefix: string): Promise<number> {
  const lines = (await (await fetch(`${admins[node]}/metrics`)).text()).split('\n');
  return sum(lines.filter((line) => line.startsWith(prefix)).map((line) => Number(line.split(' ').at(-1))));
}

/** Connects the tenant's users, and returns which of the `running` nodes gained sockets. */
async function connect(proxy: Proxy, { host, tokens }: Tenant, running = NODES): Promise<{ devices: Device[]; nodes: number[] }> {
  const settledCounts = (): Promise<number[]> =>
    vi.waitFor(async () => {
      const counts = await Promise.all(running.map((node) => metric(node, 'hubbub_edge_connections{')));
      expect(sum(counts)).toBe(sockets.filter(({ readyState }) => readyState === WebSocket.OPEN).length);
      return counts;
    }, RETRY);
  const before = await settledCounts();
  const devices: Device[] = [];
  for (const token of tokens) devices.push(await vi.waitFor(() => Device.connect(proxy, host, token), RETRY));
  const after = await settledCounts();
  return { devices, nodes: running.filter((_, index) => after[index] !== before[index]) };
}

function disconnectAll(): void {
  for (const socket of sockets.splice(0)) socket.close();
}

/** Each user posts in each room, and receives every post once. */
async function chat({ rooms }: Tenant, devices: Device[]): Promise<void> {
  const texts: string[] = [];
  for (const room of rooms) {
    for (const device of devices) {
      const text = randomUUID();
      texts.push(text);
      await device.post(room, text);
    }
  }
  for (const device of devices) await expect.poll(() => device.texts.filter((text) => texts.includes(text)).sort()).toEqual(texts.sort());
}

/** Returns each tenant's nodes, and the peer messages that all tenants' posts take. */
async function measure(proxy: Proxy): Promise<{ nodes: number[][]; messages: number }> {
  const sent = async (): Promise<number> =>
    sum(await Promise.all(NODES.map((node) => metric(node, 'hubbub_cluster_link_words_total{lane="chat"}'))));
  const connected: { devices: Device[]; nodes: number[] }[] = [];
  for (const tenant of tenants) connected.push(await connect(proxy, tenant));
  const round = (): Promise<unknown> => Promise.all(tenants.map((tenant, index) => chat(tenant, connected[index]!.devices)));
  // The first round also loads the rooms.
  await round();
  const before = await sent();
  for (let count = 0; count < ROUNDS; count++) await round();
  const messages = (await sent()) - before;
  disconnectAll();
  return { nodes: connected.map(({ nodes }) => nodes), messages };
}

beforeAll(async () => {
  cluster = await Cluster.start({
    // The canary's sockets and posts would be counted too.
    HUBBUB_CANARY_EVERY_MS: '0',
    HUBBUB_CLUSTER_BALANCE_CONNECTIONS: 'false',
    HUBBUB_EDGE_NODES: '',
    HUBBUB_EDGE_TRUSTED_PROXIES: '127.0.0.1',
  });
  return () => cluster.stop();
});

beforeAll(async () => {
  admins = NODES.map((node) => `http://${/^admin = "(.+?)"/m.exec(cluster.group.command(node, ['config', 'print']))![1]}`);
  for (const number of range(1, TENANTS)) tenants.push(await createTenant(`tenant-${number}`));
});

afterEach(disconnectAll);

test("a tenant's sockets share a node, which takes fewer peer messages than round robin", async () => {
  const routed = await measure(await startProxy());
  expect(routed.nodes.map(({ length }) => length)).toEqual(tenants.map(() => 1));
  expect(new Set(routed.nodes.flat()).size).toBeGreaterThan(1);

  const spread = await measure(await startProxy((backend) => backend.replace('hdr(host)', 'roundrobin')));
  // A post takes 3.3 messages with round robin. With routing it takes 3, or none if the tenant's node owns the room.
  expect(routed.messages).toBeLessThan(0.9 * spread.messages);
});

// Last, because the node stays down.
test('the tenants of a killed node are each served by one other node, and the rest keep theirs', async () => {
  const proxy = await startProxy();
  const homes: number[] = [];
  for (const tenant of tenants) homes.push((await connect(proxy, tenant)).nodes[0]!);
  const victim = homes[0]!;
  const survivors = NODES.filter((node) => node !== victim);
  await cluster.kill(victim);
  disconnectAll();

  for (const [index, tenant] of tenants.entries()) {
    const { devices, nodes } = await connect(proxy, tenant, survivors);
    expect(nodes).toEqual([homes[index] === victim ? expect.any(Number) : homes[index]]);
    await chat(tenant, devices);
  }
});
