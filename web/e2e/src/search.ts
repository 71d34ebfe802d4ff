// The SDK's search and thread clients for a test user, and helpers for waiting and paging.

import { randomUUID } from 'node:crypto';
import { SearchApi, ThreadsApi, type Ask, type SearchBackend, type SearchHit, type SearchOptions } from '@hubbub/sdk';
import { expect, vi } from 'vitest';
import { WAIT_MS } from '../../deadlines';
import { ask } from '../../sdk/src/rest';
import { Api, type Person } from './api';
import { runCommand } from './command';
import type { HubbubNode } from './node';

const askAs =
  (url: string, user: Person | null): Ask =>
  (path, asking) =>
    ask(url, path, user?.access ?? null, asking);
export const searchAs = (url: string, user: Person | null): SearchApi => new SearchApi(askAs(url, user));
export const threadsAs = (url: string, user: Person | null): ThreadsApi => new ThreadsApi(askAs(url, user));

export const soon = <T>(read: () => T, timeout: number = WAIT_MS): ReturnType<typeof expect.poll<T>> =>
  expect.poll(read, { timeout, interval: 100 });

/** With `backend`, a fallback to a scan fails the test. */
export async function allHits(
  search: SearchApi,
  query: string,
  options: SearchOptions = { limit: 200 },
  backend?: SearchBackend,
): Promise<SearchHit[]> {
  const hits: SearchHit[] = [];
  let cursor: string | undefined;
  do {
    const page = await search.search(query, { type: 'messages', ...options, cursor });
    if (backend) expect(page.backend, query).toBe(backend);
    hits.push(...page.messages);
    cursor = page.cursor;
  } while (cursor);
  return hits;
}

/** Signs in as the owner of every imported channel. */
export async function importer(node: HubbubNode): Promise<Person> {
  const [name, password] = ['importer', 'canary-q7x of the import'];
  await runCommand(node, ['user', 'password', name, '--password-file', node.file('password', password)]);
  return signIn(node, name, password);
}

export async function signIn(node: HubbubNode, name: string, password: string): Promise<Person> {
  const { user, access } = await new Api(node.url).ask<{ user: string; access: string }>('POST', '/v1/auth/login', null, {
    name,
    password,
    device: randomUUID(),
  });
  return { name, display: name, password, id: user, access };
}

/** While a user's session moves between nodes, a search can return the retryable `unavailable`. */
export async function untilBalanced(api: Api, admin: Person): Promise<void> {
  const isBalanced = async (): Promise<boolean> => {
    const { moving, owners } = await api.ask<{ moving: number[]; owners: number[] }>('GET', '/v1/admin/cluster', admin);
    return moving.length === 0 && new Set(owners).size > 1;
  };
  await vi.waitUntil(isBalanced, { interval: 200 });
}
