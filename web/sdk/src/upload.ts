// Resumable uploads over tus 1.0, and the binary requests that they are made of.

import type { Auth } from './auth';
import { backoff } from './backoff';
import { RequestError } from './codes';
import type { FileId, Problem, RoomId } from './types';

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
const CHUNK_BYTES_MAX = 32 << 20;
/** `fetch` reports no upload progress, so chunks are sized to take about this long. */
const CHUNK_MS = 1000;
const REQUEST_MS = 120_000;
const RETRIES_MAX = 6;

/** Sends an authenticated request to the current node. A stale token is refreshed once. */
export async function binaryRequest(auth: Auth, path: string, init: BinaryRequest, stale = false): Promise<Response> {
  const headers = { ...init.headers, authorization: `Bearer ${await auth.access(stale)}` };
  const signal = AbortSignal.any([AbortSignal.timeout(init.timeoutMs ?? REQUEST_MS), ...(init.signal ? [init.signal] : [])]);
  const response = await fetch(auth.base + path, { ...init, headers, signal }).catch((error: unknown) => {
    init.signal?.throwIfAborted();
    throw new RequestError('offline', error instanceof Error ? error.message : 'no network');
  });
  const { status } = response;
  if (response.ok) return response;
  // Responses to HEAD and those of proxies have no problem body.
  const problem = (await response.json().catch(() => ({}))) as Partial<Problem>;
  if (status === 401 && !stale) return binaryRequest(auth, path, init, true);
  const byStatus: Record<number, string> = { 401: 'unauthenticated', 404: 'not_found', 413: 'too_long', 429: 'rate_limited' };
  const code = problem.code ?? byStatus[status] ?? (status >= 500 ? 'unavailable' : 'bad_request');
  const retryAfterMs = Number(response.headers.get('retry-after')) * 1000 || undefined;
  throw new RequestError(code, problem.detail ?? `the server returned status ${status}`, retryAfterMs);
}

export async function uploadResumably(
  auth: Auth,
  room: RoomId,
  content: Blob & { name?: string },
  options: UploadOptions,
): Promise<FileId> {
  const { name = content.name ?? 'file', signal, onProgress, exact = false } = options;
  const tus = async (method: string, path: string, headers: Record<string, string> = {}, body?: ArrayBuffer): Promise<Headers> =>
    (await binaryRequest(auth, `/v1/uploads${path}`, { method, headers: { ...headers, 'tus-resumable': '1.0.0' }, body, signal })).headers;
  let [id, offset, chunkBytes, failures] = [options.resume, null as number | null, CHUNK_BYTES_MIN, 0];
  while (!id || offset !== content.size) {
    try {
      if (!id) {
        const metadata = `room ${base64(room)},filename ${base64(name)},filetype ${base64(content.type)},exact ${base64(String(exact))}`;
        const created = await tus('POST', '', { 'upload-length': String(content.size), 'upload-metadata': metadata });
        [id, offset] = [required(created, 'location').replace(/^.*\//, ''), 0];
      } else if (offset === null) {
        const state = await tus('HEAD', `/${id}`);
        if (Number(required(state, 'upload-length')) !== content.size) throw new RequestError('bad_request', 'the file has changed');
        offset = Number(required(state, 'upload-offset'));
      } else {
        // Reading first tells an unreadable file from a network failure.
        const [chunk, started] = [await content.slice(offset, offset + chunkBytes).arrayBuffer(), Date.now()];
        const headers = { 'upload-offset': String(offset), 'content-type': 'application/offset+octet-stream' };
        [offset, failures] = [Number(required(await tus('PATCH', `/${id}`, headers, chunk), 'upload-offset')), 0];
        chunkBytes =
          Date.now() - started < CHUNK_MS ? Math.min(chunkBytes * 2, CHUNK_BYTES_MAX) : Math.max(chunkBytes / 2, CHUNK_BYTES_MIN);
      }
      onProgress?.(offset, id);
    } catch (error) {
      if (!(error instanceof RequestError) || !error.temporary || error.code === 'read_only' || failures === RETRIES_MAX) throw error;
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

const base64 = (text: string): string => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
