// Just enough of OpenSearch, S3 and LiveKit to see what is written, and to refuse chosen requests.

import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { serve } from '../../src/identity/http';

type Reply = [status: number, body: string];

export interface StandIn {
  url: string;
  /** The indices, objects or rooms that exist, with what was written to them. */
  items: Map<string, string>;
  /** Matches the method and path of the requests that get status 403. */
  refused?: RegExp;
  /** Replaces that status. */
  refusedWith?: number;
  /** Larger bodies are refused too. */
  bytesMax?: number;
  requests: string[];
}

async function start(
  refusal: string,
  reply: (items: StandIn['items'], method: string, path: string, body: string) => Reply,
): Promise<StandIn> {
  const standIn: StandIn = { url: '', items: new Map(), requests: [] };
  const site = await serve((request, response) => {
    void buffer(request).then((bytes) => {
      const path = new URL(request.url!, standIn.url).pathname;
      standIn.requests.push(`${request.method} ${path}`);
      const isRefused = bytes.length > (standIn.bytesMax ?? Infinity) || standIn.refused?.test(`${request.method} ${path}`);
      const [status, content] = isRefused
        ? [standIn.refusedWith ?? 403, refusal]
        : reply(standIn.items, request.method!, path, bytes.toString('latin1'));
      const [, from = '0', to] = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? '') ?? [];
      const isPartial = status === 200 && to !== undefined;
      const part = isPartial ? content.slice(Number(from), to ? Number(to) + 1 : undefined) : content;
      if (isPartial) response.setHeader('content-range', `bytes ${from}-${Number(from) + part.length - 1}/${content.length}`);
      response.writeHead(isPartial ? 206 : status, { etag: '"1"', 'content-length': part.length }).end(part, 'latin1');
    });
  });
  onTestFinished(site.close);
  standIn.url = site.url;
  return standIn;
}

const openSearchError = (type: string, reason: string): string => JSON.stringify({ error: { type, reason } });

/** The copies of an index must be a multiple of `zones`. Searches find nothing. */
export function openSearch(zones = 1, defaultReplicas = 1): Promise<StandIn> {
  return start(openSearchError('security_exception', 'no permissions for [this action]'), (indices, method, path, body) => {
    const [name = '', action] = path.slice(1).split('/');
    const first = `${name}-v1`;
    if (method === 'DELETE') indices.delete(name);
    if (method === 'PUT' && !action) {
      const { settings } = JSON.parse(body) as { settings: { auto_expand_replicas?: string } };
      const replicas = Number(settings.auto_expand_replicas?.split('-')[1] ?? defaultReplicas);
      if ((replicas + 1) % zones) return [400, openSearchError('validation_exception', `expected a multiple of ${zones} copies`)];
      indices.set(name, `${replicas} replicas\n`);
    }
    if (action && name.endsWith('-v1')) return [200, '{}'];
    if (action && !indices.has(first)) return [404, openSearchError('index_not_found_exception', 'no such index')];
    if (action === '_bulk') indices.set(first, indices.get(first) + body);
    return [200, JSON.stringify(action === '_settings' ? { [first]: { settings: { index: { uuid: 'one' } } } } : {})];
  });
}

/** Only the bucket `chat` exists, and its listings are empty. */
export function s3(): Promise<StandIn> {
  return start('<Error><Code>AccessDenied</Code></Error>', (objects, method, path, body) => {
    if (!path.startsWith('/chat')) return [404, '<Error><Code>NoSuchBucket</Code></Error>'];
    if (/^\/chat\/?$/.test(path)) return [200, '<ListBucketResult/>'];
    if (method === 'PUT') objects.set(path, body);
    else if (method === 'DELETE') objects.delete(path);
    else return objects.has(path) ? [200, objects.get(path)!] : [404, '<Error><Code>NoSuchKey</Code></Error>'];
    return [200, ''];
  });
}

export function liveKit(): Promise<StandIn> {
  return start('{"code":"permission_denied"}', (rooms, _, path, body) => {
    const { name, room } = JSON.parse(body) as { name: string; room: string };
    if (path.endsWith('CreateRoom')) rooms.set(name, '');
    if (path.endsWith('DeleteRoom')) rooms.delete(room);
    return [200, '{}'];
  });
}
