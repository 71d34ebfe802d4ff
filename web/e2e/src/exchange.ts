// Creates users by token exchange, which hashes no password.

import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { Api, type Person } from './api';

const SECRET = randomBytes(32).toString('hex');

/** The node's settings. */
export const ISSUER: Record<string, string> = { HUBBUB_JWT_ISSUER: 'test', HUBBUB_JWT_SECRET: SECRET };

export type Exchanged = Person & { refresh: string; device: string };

/** The subject becomes the username if it is a valid one. Otherwise the node generates a name. */
export async function exchange(url: string, subject: string = `test|${randomUUID()}`): Promise<Exchanged> {
  const signed = [{ alg: 'HS256' }, { iss: 'test', sub: subject, exp: Math.floor(Date.now() / 1000) + 600 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const [token, device] = [`${signed}.${createHmac('sha256', SECRET).update(signed).digest('base64url')}`, randomUUID()];
  type Tokens = { user: string; access: string; refresh: string };
  const { user, access, refresh } = await new Api(url).ask<Tokens>('POST', '/v1/auth/exchange', null, { token, device });
  return { id: user, access, refresh, device, name: subject, display: subject, password: '' };
}

/** Calls `work` for each number below `count`, at most `concurrency` at a time, and returns the results in order. */
export async function pooled<T>(count: number, concurrency: number, work: (index: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let index = next++; index < count; index = next++) results[index] = await work(index);
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
  return results;
}
