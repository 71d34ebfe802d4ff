// Helpers for the shared document tests.

import { Client, DocumentsApi, type DocumentInfo } from '@hubbub/sdk';
import { SharedDocument } from '@hubbub/sdk/documents';
import { onTestFinished } from 'vitest';
import type { Person } from './api';
import { caller } from './moderation';

export const documentsAs = (url: string, user: Person | null): DocumentsApi => new DocumentsApi(caller(url, user?.access ?? null).ask);

/** Disconnects when the test ends. */
export async function online(base: string | string[], user: Person): Promise<Client> {
  const client = new Client({ base, getToken: () => user.access });
  onTestFinished(() => client.connection.stop());
  client.connection.start();
  await new Promise((resolve) => client.on('ready', resolve));
  return client;
}

export async function edit(client: Client, { room, id }: DocumentInfo): Promise<SharedDocument> {
  const shared = new SharedDocument(client, room, id);
  onTestFinished(() => shared.close());
  await shared.saved();
  return shared;
}

export function append(shared: SharedDocument, text: string): Promise<void> {
  shared.text.insert(shared.text.length, text);
  return shared.saved();
}

/** Returns a generator of integers below its argument. */
export function seeded(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}
