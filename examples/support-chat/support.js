// The marketplace's use of the Hubbub server API.

import { ServerClient, verifyWebhook } from '@hubbub/server';
import { AGENT_ID } from './accounts.js';
import { greet } from './bot.js';
import { SHOPS } from './shops.js';

const { CHAT_URL = 'http://127.0.0.1:8080', CHAT_API_KEY: apiKey = '' } = process.env;
const base = CHAT_URL.split(' ');
const hubbub = new ServerClient({ base, apiKey });

const bots = await Promise.all((await hubbub.bots.list()).map((id) => hubbub.user(id)));
const bot = bots.find(({ name }) => name === 'support-bot') ?? (await hubbub.bots.create({ name: 'support-bot', display: 'Support bot' }));
// Customers are members. They cannot rewrite a conversation, leave it or call the agent.
await hubbub.putRoomType('ticket', { member: { deny: ['edit', 'delete', 'leave', 'call'] } });
const tenants = await Promise.all(SHOPS.map(openTenant));

/** @param {import('./shops.js').Shop} shop */
async function openTenant(shop) {
  const workspace = await hubbub.ensureRoom({ external_id: shop.id, kind: 'workspace', settings: { name: shop.name }, members: [bot.id] });
  // This client reaches only the shop's users and rooms, so a mistaken id cannot touch another shop.
  const api = new ServerClient({ base, apiKey, workspace: workspace.id });
  const agent = await api.upsertUser({ external_id: AGENT_ID, display: shop.agent });
  return { shop, api, workspace: workspace.id, agent: agent.id };
}

/**
 * Returns what a signed-in browser needs to connect.
 * @param {import('./accounts.js').Account} account
 */
export async function chatSession(account) {
  const { shop, api, agent } = tenants[SHOPS.indexOf(account.shop)];
  // Members of a workspace are colleagues, so customers stay outside it.
  const user = await api.upsertUser({ external_id: account.id, display: account.name, workspace_member: account.id === AGENT_ID });
  const session = { base, shop: shop.name, agent, token: (await api.issueToken(user.id)).access };
  if (user.id === agent) return session;
  const room = await api.ensureRoom({
    external_id: `support/${account.id}`,
    settings: { name: user.display },
    room_type: 'ticket',
    owner: agent,
    members: [bot.id, user.id],
    custom: { customer: user.id },
  });
  return { ...session, room: room.id };
}

/**
 * Registers the webhook and returns its handler.
 * @type {(url: string) => Promise<(body: string, headers: import('node:http').IncomingHttpHeaders) => Promise<void>>}
 */
export async function subscribe(url) {
  // A real backend stores the secret. This one rotates it at each start, and so still gets the events that it missed.
  const existing = (await hubbub.webhooks.list()).webhooks.find((webhook) => webhook.url === url);
  const { secret } = await (existing
    ? hubbub.webhooks.rotateSecret(existing.id)
    : hubbub.webhooks.create({ url, events: ['message.created'] }));
  return async (body, headers) => {
    const { type, data } = await verifyWebhook(secret, body, headers);
    if (type !== 'message.created' || data.ordinal !== 1 || !data.room_external_id?.startsWith('support/')) return;
    const tenant = tenants.find(({ workspace }) => workspace === data.room_tenant);
    if (tenant) await greet(hubbub.as(bot.id).ask, data.room, tenant.shop);
  };
}
