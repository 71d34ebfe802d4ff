// Resumable uploads over tus 1.0, and the binary requests that they are made of.

import type { Auth } from './auth';
import { backoff } from './backoff';
import { RequestError } from './codes';
import { toBase64 } from './encoding';
import { readError, sendAbortable } from './http';
import type { FileId, RoomId } from './types';

export interface UploadOptions {
  /** Defaults to the name of a `File`. */
  name?: string;
  /** Stops the upload. It stays resumable until it expires or is cancelled. */
  signal?: AbortSignal;
  /** Receives the number of bytes stored, and the id to pass as `resume`. */
  onProgress?: (bytes: number, id: FileId) => void;
  /** Continues an earlier upload of the same content. */
  resume?: FileId;
  /** Stores the content unchanged and without previews, for the room's folder. */
  exact?: boolean;
}

type BinaryRequest = Omit<RequestInit, 'headers'> & { headers?: Record<string, string>; timeoutMs?: number };

const CHUNK_BYTES_MIN = 256 << 10;
/** A proxy's limit on request bodies can lower the chunk size down to this. */
const CEILING_BYTES_MIN = 16 << 10;
const CHUNK_BYTES_MAX = 32 << 20;
/** `fetch` reports no upload progress, so chunks are sized to take about this long. */
const CHUNK_MS = 1000;
const REQUEST_MS = 120_000;
const RETRIES_MAX = 6;
/** Responses to HEAD have no problem body. */
const CODES_BY_STATUS: Record<number, string> = { 401: 'unauthenticated', 404: 'not_found' };
const CHUNK_TYPE = 'application/offset+octet-stream';

/** Sends an authenticated request to the current node, and returns what `read` makes of a success. A stale token is refreshed once. */
export async function binaryRequest<T = Response>(
  auth: Auth,
  path: string,
  init: BinaryRequest,
  read: (response: Response) => T | Promise<T> = (response) => response as T,
): Promise<T> {
  for (let stale = false; ; stale = true) {
    const headers = { ...init.headers, authorization: `Bearer ${await auth.access(stale)}` };
    const result = await sendAbortable(auth.base + path, { ...init, headers }, init.timeoutMs ?? REQUEST_MS, async (response) => {
      if (response.ok) return { value: await read(response) };
      if (response.status === 413 && !response.headers.get('content-type')?.includes('problem+json')) {
        throw new RequestError('too_long', 'a proxy refuses requests of this size; raise its limit', undefined, 'proxy_limit');
      }
      const code = CODES_BY_STATUS[response.status];
      // `readError` would take the missing body for a truncated one, which is a temporary error.
      const isBodiless = code && init.method === 'HEAD';
      const error = isBodiless ? new RequestError(code, `the server returned status ${response.status}`) : await readError(response, code);
      if (response.status !== 401 || stale) throw error;
      return null;
    });
    if (result) return result.value;
  }
}

export async function uploadResumably(
  auth: Auth,
  room: RoomId,
  content: Blob & { name?: string },
  options: UploadOptions,
): Promise<FileId> {
  const { name = content.name ?? 'file', signal, onProgress, exact = false } = options;
  const tus = async (method: string, path: string, headers: Record<string, string> = {}, body?: ArrayBuffer | Blob): Promise<Headers> =>
    (await binaryRequest(auth, `/v1/uploads${path}`, { method, headers: { ...headers, 'tus-resumable': '1.0.0' }, body, signal })).headers;
  let [id, offset, chunkBytes, failures] = [options.resume, null as number | null, CHUNK_BYTES_MIN, 0];
  let ceiling = CHUNK_BYTES_MAX;
  while (!id || offset !== content.size) {
    let sentBytes = 0;
    try {
      if (!id) {
        const metadata = `room ${toBase64(room)},filename ${toBase64(name)},filetype ${toBase64(content.type)},exact ${toBase64(String(exact))}`;
        const created = await tus('POST', '', { 'upload-length': String(content.size), 'upload-metadata': metadata });
        [id, offset] = [required(created, 'location').replace(/^.*\//, ''), 0];
      } else if (offset === null) {
        const state = await tus('HEAD', `/${id}`);
        if (Number(required(state, 'upload-length')) !== content.size) throw new RequestError('bad_request', 'the file has changed');
        offset = Number(required(state, 'upload-offset'));
      } else {
        // Reading first tells an unreadable file from a network failure. React Native's blobs can only be sent.
        const slice: Blob = content.slice(offset, offset + Math.min(chunkBytes, ceiling), CHUNK_TYPE);
        const [chunk, started] = [(await slice.arrayBuffer?.()) ?? slice, Date.now()];
        sentBytes = slice.size;
        const headers = { 'upload-offset': String(offset), 'content-type': CHUNK_TYPE };
        [offset, failures] = [Number(required(await tus('PATCH', `/${id}`, headers, chunk), 'upload-offset')), 0];
        chunkBytes = Date.now() - started < CHUNK_MS ? Math.min(chunkBytes * 2, ceiling) : Math.max(chunkBytes / 2, CHUNK_BYTES_MIN);
      }
      onProgress?.(offset, id);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (error.reason === 'proxy_limit' && sentBytes > CEILING_BYTES_MIN) {
        ceiling = Math.ceil(sentBytes / 2);
        continue;
      }
      // A proxy's 413 looks like a network failure to a page on another origin, and if the proxy resets the connection.
      if (error.code === 'offline' && sentBytes > CHUNK_BYTES_MIN) ceiling = Math.max(Math.ceil(sentBytes / 2), CHUNK_BYTES_MIN);
      if (!error.temporary || error.code === 'read_only' || failures === RETRIES_MAX) throw error;
      [offset, chunkBytes] = [null, CHUNK_BYTES_MIN];
      const delay = Math.max(error.retryAfterMs ?? 0, backoff(++failures, Math.random()));
      await new Promise((resolve) => setTimeout(resolve, delay));
    }
  }
  return id;
}

function required(headers: Headers, name: string): string {
  const value = headers.get(name);
  if (!value) throw new RequestError('bad_request', `the response has no ${name} header; check the proxy`);
  return value;
}
