// Requests whose refusals a test wants to inspect, and small servers on loopback.

import type { Problem, Tokens } from '@hubbub/sdk';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';

export type Reply<T> = T & Partial<Problem> & { http: number };

/** `route` is a method and a path, such as `GET /v1/me`. */
export async function call<T = Tokens>(url: string, route: string, body?: object, access?: string): Promise<Reply<T>> {
  const [method, path] = route.split(' ');
  const headers = {
    'content-type': 'application/json',
    'hubbub-client': 'native',
    ...(access ? { authorization: `Bearer ${access}` } : {}),
  };
  const response = await fetch(`${url}${path}`, { method, headers, body: body && JSON.stringify(body) });
  return { ...(JSON.parse((await response.text()) || '{}') as T & Partial<Problem>), http: response.status };
}

export const logIn = (url: string, { name, password }: { name: string; password: string }, code?: string): Promise<Reply<Tokens>> =>
  call(url, 'POST /v1/auth/login', { name, password, code, device: randomUUID() });

export interface Site {
  url: string;
  close: () => void;
}

export async function serve(listener: RequestListener): Promise<Site> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close().closeAllConnections() };
}
