// Clients of a `FakeServer` under fake timers. Importing this module installs the hooks that start and stop them.

import { afterEach, beforeEach, vi } from 'vitest';
import { Client, type ClientInit } from '../src';
import { ME, type FakeServer } from './fake-server';

const clients: Client[] = [];
const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');

export const accessToken = (login = 'login'): string =>
  `${encode({ typ: 'at+jwt' })}.${encode({ aud: 'hubbub', sub: ME, login, device: 'device', iat: 0, exp: 600 })}.signature`;

export const advance = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

export function newClient(server: FakeServer, options: Partial<ClientInit> = {}): Client {
  const client = new Client({ base: 'http://server', getToken: () => accessToken(), open: server.open, ...options });
  clients.push(client);
  return client;
}

/** Starts a client, and records the seqs of its ordered events by room, and its errors. */
export async function listen(server: FakeServer, options: Partial<ClientInit> = {}) {
  const client = newClient(server, options);
  const seqs: Record<string, number[]> = {};
  const errors: Error[] = [];
  client.rooms.on('event', ({ room, seq }) => (seqs[room] ??= []).push(seq));
  client.on('error', (error) => errors.push(error));
  client.start();
  await advance(1_000);
  return { client, seqs, errors };
}

export const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, index) => from + index);

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('fetch', () => Promise.reject(new TypeError('no network')));
});
afterEach(() => {
  for (const client of clients.splice(0)) client.stop();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.useRealTimers();
});
