// The site's HTTP server. Its login is a stand-in: any name will do, and one password makes a moderator.

import { createHash, randomUUID, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { chatToken, nodes, roomName } from './chat.js';

/** @typedef {{ id: string, name: string, moderator: boolean }} Visitor */
/** @typedef {[status: number, headers?: Record<string, string>, body?: string]} Reply */

const port = Number(process.env.PORT ?? 3000);
const origin = `http://127.0.0.1:${port}`;
/** @type {Map<string, Visitor>} */
const sessions = new Map();

/** @type {(secret: string) => Buffer} */
const digest = (secret) => createHash('sha256').update(secret).digest();
const moderatorPassword = digest(process.env.MODERATOR_PASSWORD || randomUUID());

/** @type {(form: URLSearchParams) => Reply} */
function logIn(form) {
  const [name, password] = [/^.{1,20}/u.exec(form.get('name')?.trim() ?? '')?.[0], form.get('password') ?? ''];
  const moderator = timingSafeEqual(digest(password), moderatorPassword);
  if (!name || (password && !moderator)) return [303, { location: '/#wrong' }];
  const session = randomUUID();
  sessions.set(session, { id: randomUUID(), name, moderator });
  return [303, { 'set-cookie': `live_session=${session}; HttpOnly; SameSite=Strict; Path=/`, location: '/' }];
}

/** @type {(request: import('node:http').IncomingMessage) => Promise<Reply>} */
async function route(request) {
  const { pathname } = new URL(request.url ?? '/', origin);
  const visitor = sessions.get(/live_session=([\w-]+)/.exec(request.headers.cookie ?? '')?.[1] ?? '');
  if (request.method === 'POST' && pathname === '/login') return logIn(new URLSearchParams(await text(request)));
  if (pathname === '/chat-token') return visitor ? [200, { 'cache-control': 'private, no-store' }, await chatToken(visitor)] : [204];
  if (pathname !== '/') return [404];
  const page = (await readFile(join(import.meta.dirname, 'public/index.html'), 'utf8'))
    .replace('{{node}}', nodes[0])
    .replace('{{url}}', nodes.join(' '))
    .replace('{{name}}', roomName)
    .replace('{{moderator}}', visitor?.moderator ? 'moderator' : '')
    .replace('{{visitor}}', visitor ? 'known' : 'unknown');
  return [200, { 'content-type': 'text/html', 'cache-control': 'private, no-store' }, page];
}

createServer(async (request, response) => {
  try {
    const [status, headers, body] = await route(request);
    response.writeHead(status, headers).end(body);
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen(port, '127.0.0.1', () => console.log(`Live chat: ${origin}`));
