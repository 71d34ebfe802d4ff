// The marketplace's HTTP server.

import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { WebhookVerificationError } from '@hubbub/server';
import { accountOf, agentPassword, logIn } from './accounts.js';
import { chatSession, subscribe } from './support.js';

const ASSETS = new Map([
  ['/', { file: 'page/index.html', type: 'text/html' }],
  ['/style.css', { file: 'page/style.css', type: 'text/css' }],
  ['/ui.css', { file: import.meta.resolve('@hubbub/chat/ui.css'), type: 'text/css' }],
  ['/main.js', { file: 'dist/main.js', type: 'text/javascript' }],
]);

const port = Number(process.env.PORT ?? 3000);
const origin = `http://127.0.0.1:${port}`;
const onWebhook = await subscribe(`${origin}/webhook`);

/** @type {(request: import('node:http').IncomingMessage) => Promise<[status: number, headers?: Record<string, string>, body?: string]>} */
async function route(request) {
  const { pathname } = new URL(request.url ?? '/', origin);
  if (pathname === '/login') {
    const form = new URLSearchParams(await text(request));
    const cookie = logIn(form.get('shop') ?? '', form.get('name') ?? '', form.get('password') ?? '');
    return cookie ? [303, { 'set-cookie': cookie, location: '/' }] : [303, { location: '/#wrong' }];
  }
  if (pathname === '/chat-session') {
    const account = accountOf(request.headers.cookie);
    return account ? [200, { 'cache-control': 'private, no-store' }, JSON.stringify(await chatSession(account))] : [401];
  }
  if (pathname === '/webhook') {
    await onWebhook(await text(request), request.headers);
    return [204];
  }
  const asset = ASSETS.get(pathname);
  return asset ? [200, { 'content-type': asset.type }, await readFile(new URL(asset.file, import.meta.url), 'utf8')] : [404];
}

createServer(async (request, response) => {
  try {
    const [status, headers, body] = await route(request);
    response.writeHead(status, headers).end(body);
  } catch (error) {
    console.error(error);
    response.writeHead(error instanceof WebhookVerificationError ? 401 : 500).end();
  }
}).listen(port, '127.0.0.1', () => console.log(`Support chat: ${origin} (the agents' password is ${agentPassword})`));
