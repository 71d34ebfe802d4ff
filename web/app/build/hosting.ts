// Writes the settings for static hosting into index.html: `HUBBUB_WEB_SERVER_URL` and `HUBBUB_WEB_BASE`.

import type { Plugin } from 'vite';

export function withHosting(page: string, server: string, base: string): string {
  if (server && !/^https?:\/\/[^\s"?#$]+$/.test(server))
    throw new Error('HUBBUB_WEB_SERVER_URL must be a URL such as https://chat.example.org');
  return page
    .replace('name="hubbub-server" content=""', `name="hubbub-server" content="${server}"`)
    .replace('<base href="/"', `<base href="${encodeURI(`/${base}/`.replace(/\/+/g, '/'))}"`);
}

export const hosting = (): Plugin => ({
  name: 'hubbub-hosting',
  transformIndexHtml: (page: string): string =>
    withHosting(page, process.env.HUBBUB_WEB_SERVER_URL ?? '', process.env.HUBBUB_WEB_BASE ?? ''),
});
