// The shop's own accounts and sessions. Hubbub never sees a password.

import { randomUUID, scryptSync, timingSafeEqual } from 'node:crypto';

/** @typedef {{ id: string, name: string, hash: Buffer }} Customer */

/** @type {Map<string, Customer>} */
const customers = new Map();
/** @type {Map<string, Customer>} */
const sessions = new Map();

/**
 * Registers an unknown name. Returns a session cookie, or null if the password is wrong.
 * @type {(name: string, password: string) => string | null}
 */
export function logIn(name, password) {
  const id = customers.get(name)?.id ?? randomUUID();
  const hash = scryptSync(password, id, 32);
  const customer = customers.get(name) ?? { id, name, hash };
  if (!name || !password || !timingSafeEqual(hash, customer.hash)) return null;
  const session = randomUUID();
  customers.set(name, customer);
  sessions.set(session, customer);
  return `shop_session=${session}; HttpOnly; SameSite=Strict; Path=/`;
}

/** @type {(cookies?: string) => Customer | undefined} */
export function customerOf(cookies = '') {
  return sessions.get(/shop_session=([\w-]+)/.exec(cookies)?.[1] ?? '');
}
