// What the tests of the examples share: the settings that each one documents, and the requests of a user who should be refused.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** The server's variables in the commands of an example's README. */
export function settingsOf(example: 'live-chat' | 'support-chat'): Record<string, string> {
  const readme = readFileSync(resolve(import.meta.dirname, '../../../examples', example, 'README.md'), 'utf8');
  return Object.fromEntries(Array.from(readme.matchAll(/\b(HUBBUB_\w+)=(\S+)/g), ([, name, value]) => [name!, value!]));
}

/** Logs in through an example's form, and returns the response to a request for `path` in that session. */
export async function fetchLoggedIn(site: string, form: Record<string, string>, path: string): Promise<Response> {
  const login = await fetch(`${site}/login`, { method: 'POST', body: new URLSearchParams(form), redirect: 'manual' });
  return fetch(site + path, { headers: { cookie: login.headers.get('set-cookie')?.split(';')[0] ?? '' } });
}

export const newAccount = (): Record<string, string> => ({
  name: `u${randomUUID().slice(0, 8)}`,
  password: 'canary-q7x of a stranger',
  device: randomUUID(),
});
