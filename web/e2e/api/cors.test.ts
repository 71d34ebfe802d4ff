// Pages on other origins can call every documented route.
// @module-tag quick

import { Client } from '@hubbub/sdk';
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { HubbubNode } from '../src/node';

const origin = 'capacitor://localhost';
let node: HubbubNode;

const list = (response: Response, header: string) => response.headers.get(`access-control-${header}`)?.toLowerCase().split(/, */);

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_EDGE_ORIGINS: origin });
});
afterAll(() => node?.stop());

test('every documented operation passes its preflight, and its response is readable', async () => {
  const { paths } = (await (await fetch(`${node.url}/openapi.json`)).json()) as { paths: Record<string, object> };
  const headers = ['authorization', 'range', 'if-none-match', 'tus-resumable', 'upload-offset', 'upload-metadata', 'baggage'];
  for (const [path, item] of Object.entries(paths)) {
    for (const method of Object.keys(item).filter((key) => key !== 'parameters')) {
      const url = node.url + path.replace(/\{\w+\}/g, randomUUID());
      const asked = { origin, 'access-control-request-method': method.toUpperCase(), 'access-control-request-headers': headers.join() };
      const preflight = await fetch(url, { method: 'OPTIONS', headers: asked });
      expect(preflight.status, path).toBe(204);
      expect(list(preflight, 'allow-methods'), path).toContain(method);
      expect(list(preflight, 'allow-headers'), path).toEqual(expect.arrayContaining(headers));
      const response = await fetch(url, { method: method.toUpperCase(), headers: { origin } });
      expect(await response.text(), path).not.toMatch(/no such route|method not allowed/);
      expect(list(response, 'allow-origin'), path).toEqual([origin]);
      expect(list(response, 'expose-headers'), path).toEqual(expect.arrayContaining(['location', 'upload-offset', 'content-range']));
    }
  }
});

test('tus discovery is not taken for a preflight', async () => {
  const response = await fetch(`${node.url}/v1/uploads`, { method: 'OPTIONS', headers: { origin } });
  expect(response.headers.get('tus-version')).toBe('1.0.0');
});

test('a page on another origin gets its refresh token in the body', async () => {
  const { name, password } = await new Api(node.url).person('Ann');
  const headers = { origin, 'sec-fetch-site': 'cross-site', 'content-type': 'application/json' };
  const post = (path: string, body: object) =>
    fetch(`${node.url}/v1/auth/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  const login = await post('login', { name, password, device: randomUUID(), label: null, code: null });
  expect(login.headers.get('set-cookie')).toBeNull();
  const { refresh } = (await login.json()) as { refresh: string };
  expect(await (await post('refresh', { refresh })).json()).toHaveProperty('refresh');
});

test('tabs that share a stored refresh token each rotate the latest one', async () => {
  const { name, password } = await new Api(node.url).person('Ben');
  let stored: string | null = null;
  let queue: Promise<unknown> = Promise.resolve();
  const keep = { load: () => stored, save: (token: string | null) => void (stored = token) };
  const lock = <T>(act: () => Promise<T>) => (queue = queue.then(act)) as Promise<T>;
  const device = randomUUID();
  const tabs = [1, 2, 3].map(() => new Client({ base: node.url, device, keep, lock }));
  await tabs[0]!.auth.logIn(name, password);
  expect(new Set(await Promise.all(tabs.map(async (tab) => (await tab.auth.refresh()).refresh))).size).toBe(3);
});
