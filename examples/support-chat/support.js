// The shop's use of the Hubbub server API.

import { ServerClient, verifyWebhook } from '@hubbub/server';

const { CHAT_URL: base = 'http://127.0.0.1:8080', CHAT_API_KEY: apiKey = '', CHAT_AGENT: agent } = process.env;
const hubbub = new ServerClient({ base, apiKey });

const bots = await Promise.all((await hubbub.bots.list()).map((id) => hubbub.user(id)));
const bot = bots.find(({ name }) => name === 'support-bot') ?? (await hubbub.bots.create({ name: 'support-bot', display: 'Support bot' }));

/**
 * Returns what a signed-in customer's browser needs to connect.
 * @param {import('./accounts.js').Customer} customer
 */
export async function chatSession(customer) {
  const user = await hubbub.upsertUser({ external_id: customer.id, display: customer.name });
  const room = await hubbub.ensureRoom({
    external_id: `support/${customer.id}`,
    settings: { name: user.display },
    owner: agent,
    members: [bot.id],
  });
  // A guest cannot invite anyone into the conversation.
  await hubbub.changeMembers(room.id, { add: [{ user: user.id, role: 'guest' }] });
  return { base, room: room.id, agent, token: (await hubbub.issueToken(user.id)).access };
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
    // An event can arrive twice. The key makes the bot answer once.
    await hubbub.post({ room: data.room, user: bot.id, text: 'Thanks! An agent will be with you shortly.', key: 'acknowledgement' });
  };
}
