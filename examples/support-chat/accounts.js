// The shops' own accounts and sessions. Hubbub never sees a password.

import { randomUUID, scryptSync, timingSafeEqual } from 'node:crypto';
import { SHOPS } from './shops.js';

/**
 * `id` is unique only within its shop.
 * @typedef {{ shop: import('./shops.js').Shop, id: string, name: string, hash: Buffer }} Account
 */

export const AGENT_ID = 'agent';
export const agentPassword = process.env.AGENT_PASSWORD ?? randomUUID();

/** Keeps a new customer from getting the conversation of an earlier run. */
const run = Date.now();
/** @type {Account[]} */
const accounts = SHOPS.map((shop) => ({ shop, id: AGENT_ID, name: shop.agent, hash: hashOf(shop.id, AGENT_ID, agentPassword) }));
/** @type {Map<string, Account>} */
const sessions = new Map();

/** @type {(shop: string, id: string, password: string) => Buffer} */
function hashOf(shop, id, password) {
  return scryptSync(password, `${shop}/${id}`, 32);
}

/**
 * Registers an unknown name as a customer. Returns a session cookie, or null if the password is wrong.
 * @type {(shopId: string, name: string, password: string) => string | null}
 */
export function logIn(shopId, name, password) {
  const shop = SHOPS.find(({ id }) => id === shopId);
  if (!shop || !name || !password) return null;
  const inShop = accounts.filter((account) => account.shop === shop);
  const known = inShop.find((account) => account.name === name);
  const id = known?.id ?? `customer-${run}-${inShop.length}`;
  const hash = hashOf(shop.id, id, password);
  if (known && !timingSafeEqual(hash, known.hash)) return null;
  const [account, session] = [known ?? { shop, id, name, hash }, randomUUID()];
  if (!known) accounts.push(account);
  sessions.set(session, account);
  return `shop_session=${session}; HttpOnly; SameSite=Strict; Path=/`;
}

/** @type {(cookies?: string) => Account | undefined} */
export function accountOf(cookies = '') {
  return sessions.get(/shop_session=([\w-]+)/.exec(cookies)?.[1] ?? '');
}
