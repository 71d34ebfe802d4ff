// Puts a marker word into everything that a user can store, and searches a node's data for it.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Api, type Person } from './api';
import type { HubbubNode } from './node';
import { connect, exportData, PATIENT, postFile } from './privacy';

export const MARKER = 'zq7marker';
/** In another user's message and file, which must survive. */
export const CONTROL = 'zq7control';
/** Makes the index reach the disk, and the journal drop projected blocks, without the usual delay. */
export const SETTINGS = { HUBBUB_SEARCH_COMMIT_MS: '0', HUBBUB_STORE_SEGMENT_MS: '500', HUBBUB_OUTBOUND_ALLOW: '127.0.0.1/32' };

/** Rejects every webhook, so that deliveries stay queued. */
async function failingReceiver(): Promise<string> {
  const server = createServer((_, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Usernames are row keys, which encryption leaves readable, so `inUsername` is optional. */
export async function plant(url: string, inUsername: boolean): Promise<{ admin: Person; user: Person; group: string }> {
  const api = new Api(url);
  const [admin, user] = [await api.person('Admin'), await api.person('Subject')];
  await api.ask('POST', '/v1/webhooks', admin, { url: await failingReceiver() });
  user.display = `Dr ${MARKER}`;
  await api.ask('PATCH', '/v1/me', user, { display: user.display, status_text: MARKER });
  for (const name of inUsername ? [`${MARKER}.old`, MARKER] : []) {
    await api.ask('PATCH', '/v1/me', user, { name });
    user.name = name;
  }
  const create = (name: string): Promise<string> => api.room(admin, 'group', { name }, [user]);
  const [group, left, archived] = await Promise.all([create('current'), create('left'), create('archived')]);
  const direct = await api.room(user, 'direct', {}, [admin]);
  for (const room of [group, left, archived, direct]) {
    const { seq } = await api.post(user, room, `<@${admin.id}> first ${MARKER}`);
    const message = `/v1/rooms/${room}/messages/${seq}`;
    await api.ask('PATCH', message, user, { text: `edited ${MARKER}` });
    await api.ask('PUT', `${message}/pin`, admin);
    await api.ask('PUT', `/v1/me/saved/${room}/${seq}`, admin);
    await api.ask('POST', '/v1/reports', admin, { room, seq, category: 'spam' });
    await api.ask('POST', `/v1/rooms/${room}/messages`, user, { text: `reply ${MARKER}`, thread: { root: seq }, custom: { tag: MARKER } });
  }
  await postFile(url, user, left, `${MARKER}.txt`, `content ${MARKER}`);
  await postFile(url, admin, group, CONTROL, CONTROL);
  await api.ask('POST', `/v1/rooms/${left}/leave`, user);
  await api.ask('PATCH', `/v1/rooms/${archived}`, admin, { name: 'archived', archived: true });
  const client = await connect(url, user);
  expect(await client.draft(group, `draft ${MARKER}`)).toBe(true);
  client.connection.stop();
  await exportData(url, user);
  return { admin, user, group };
}

/** The files below `directory` whose raw bytes contain the word. */
export function filesWith(directory: string, word: string): string[] {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map((entry) => join(entry.parentPath, entry.name)).filter((path) => readFileSync(path).includes(word));
}

/** Where the word is: `records`, `journal`, `files`, `index`, `storage` (the file directory itself) or `log`. */
export function scan(node: HubbubNode, word: string): string[] {
  const counts = JSON.parse(node.command(['store', 'scan', word, '--json'])) as Record<string, number | null>;
  counts.storage = filesWith(node.env.HUBBUB_FILES_DIR ?? join(node.dataDir, 'files'), word).length;
  counts.log = Number(readFileSync(join(node.directory, 'node.log')).includes(word));
  return Object.entries(counts).flatMap(([place, count]) => (count === null ? `unreadable ${place}` : count > 0 ? place : []));
}

const SCANNING = { ...PATIENT, interval: 1000 };

export const untilFound = (node: HubbubNode, word: string, places: string[] = ['records', 'files', 'storage', 'index']): Promise<void> =>
  expect.poll(() => scan(node, word), SCANNING).toEqual(expect.arrayContaining(places));

export const untilGone = (node: HubbubNode, word: string): Promise<void> => expect.poll(() => scan(node, word), SCANNING).toEqual([]);
