// Helpers for the export, erasure and retention tests.

import { Client, fetchErasureReceipt, uuidv7, type Attachment, type DataExport, type ErasureReceipt } from '@hubbub/sdk';
import { expect } from 'vitest';
import { WAIT_MS } from '../../deadlines';
import { Api, type Person } from './api';

export const PATIENT = { timeout: WAIT_MS, interval: 200 };

export async function untilErased(url: string, { receipt }: ErasureReceipt): Promise<ErasureReceipt> {
  await expect.poll(() => fetchErasureReceipt(url, receipt), PATIENT).toMatchObject({ stage: 'done' });
  return fetchErasureReceipt(url, receipt);
}

export const deleteAccount = (url: string, user: Person): Promise<ErasureReceipt> =>
  new Api(url).ask('DELETE', '/v1/me', user, { password: user.password });

/** Returns the URL of the finished archive. */
export async function exportData(url: string, by: Person, path: string = '/v1/me/export'): Promise<string> {
  const ask = (method: string): Promise<DataExport> => new Api(url).ask(method, path, by);
  await ask('POST');
  await expect.poll(() => ask('GET'), PATIENT).toMatchObject({ state: 'ready', percent: 100 });
  return `${url}${(await ask('GET')).url}`;
}

/** Uploads a file and posts it. Returns the file's id. */
export async function postFile(url: string, by: Person, room: string, name: string, content: string): Promise<string> {
  const headers = { authorization: `Bearer ${by.access}` };
  const response = await fetch(`${url}/v1/rooms/${room}/files?name=${encodeURIComponent(name)}`, {
    method: 'POST',
    headers,
    body: content,
  });
  if (!response.ok) throw new Error(await response.text());
  const { attachment } = (await response.json()) as { attachment: Attachment };
  await new Api(url).ask('POST', `/v1/rooms/${room}/messages`, by, { text: name, attachments: [attachment] });
  return attachment.id;
}

export async function postMany(url: string, by: Person, room: string, count: number): Promise<void> {
  for (let sent = 0; sent < count; sent += 25)
    await Promise.all(Array.from({ length: Math.min(25, count - sent) }, (_, n) => new Api(url).post(by, room, `message ${sent + n}`)));
}

export async function connect(url: string, user: Person): Promise<Client> {
  const client = new Client({ base: url, socket: `${url.replace('http', 'ws')}/v1/ws`, device: uuidv7(), label: user.display });
  await client.auth.logIn(user.name, user.password);
  client.connection.start();
  await new Promise((resolve) => client.on('ready', resolve));
  return client;
}
