// A bot that streams its answer, as a language model would.

import { setTimeout } from 'node:timers/promises';
import { openStream } from '@hubbub/chat/bots';

const WORD_DELAY_MS = 120;

/**
 * Stands in for your model.
 * @param {import('./shops.js').Shop} shop
 */
async function* answer({ name, agent }) {
  for (const word of `Thanks for writing to **${name}**! ${agent} has your message and will be with you shortly.`.split(/(?= )/)) {
    yield word;
    await setTimeout(WORD_DELAY_MS);
  }
}

/** @type {(asBot: import('@hubbub/server').Ask, room: string, shop: import('./shops.js').Shop) => Promise<void>} */
export async function greet(asBot, room, shop) {
  // A webhook can arrive twice. The key makes the bot answer once.
  const stream = await openStream(asBot, room, { key: 'greeting' });
  for await (const word of answer(shop)) stream.append(word);
  await stream.finish();
}
