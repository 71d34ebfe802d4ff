// A bot account with a client of its own.

import { randomUUID } from 'node:crypto';
import type { AppUser, Backend } from './backend';

export async function connectedBot(backend: Backend, display: string = 'Helper'): Promise<AppUser> {
  const { id } = await backend.server.bots.create({ name: `bot-${randomUUID().slice(0, 8)}`, display });
  const client = backend.client((await backend.server.bots.issueToken(id)).access);
  const ready = new Promise((resolve) => client.on('ready', resolve));
  client.connection.start();
  await ready;
  return { id, client };
}
