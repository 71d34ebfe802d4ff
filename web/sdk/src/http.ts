// Sends HTTP requests with a deadline, and turns every failure into a `RequestError`. Uses only what React Native's `fetch` has.

import { RequestError } from './codes';
import { percentEncode } from './encoding';
import { withTimeout } from './timeout';
import type { Problem } from './types';

export const networkError = (error: unknown): RequestError =>
  new RequestError('offline', error instanceof Error ? error.message : 'no network');

const throwNetworkError = (error: unknown): never => {
  throw networkError(error);
};

/** Returns `?a=1&b=2`, or an empty string. Undefined and empty values are left out. */
export function queryString(query: Record<string, string | number | boolean | undefined> = {}): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== '');
  return pairs.map((pair, index) => `${index ? '&' : '?'}${pair.map(String).map(percentEncode).join('=')}`).join('');
}

/** The deadline applies until `read` has finished. */
export async function send<T>(
  url: string,
  init: Omit<RequestInit, 'signal'>,
  timeoutMs: number,
  read: (response: Response) => T | Promise<T>,
  controller: AbortController = new AbortController(),
): Promise<T> {
  try {
    return await withTimeout(fetch(url, { ...init, signal: controller.signal }).then(read, throwNetworkError), timeoutMs, 'the request');
  } catch (error) {
    controller.abort();
    throw error;
  }
}

/** Like `send`, and `init.signal` also ends the request. It is separate so that the browser core does not carry it. */
export async function sendAbortable<T>(
  url: string,
  init: RequestInit,
  timeoutMs: number,
  read: (response: Response) => T | Promise<T>,
): Promise<T> {
  const { signal } = init;
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  if (signal?.aborted) abort();
  signal?.addEventListener('abort', abort);
  try {
    return await send(url, init, timeoutMs, read, controller);
  } catch (error) {
    throw signal?.aborted ? (signal.reason ?? Object.assign(new Error('the request was aborted'), { name: 'AbortError' })) : error;
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}

/**
 * Returns undefined for a response without content, and if `isDownload` and the body is not JSON.
 * Otherwise a truncated body, or a proxy's page, is a temporary error.
 */
export async function readJson<T>(response: Response, isDownload: boolean = false): Promise<T> {
  const text = await response.text().catch(throwNetworkError);
  if (response.status === 204 || (!text && !response.headers.get('content-type')?.includes('json'))) return undefined as T;
  try {
    return JSON.parse(text) as T;
  } catch {
    if (isDownload) return undefined as T;
    throw new RequestError('unavailable', 'the response is truncated or is not JSON');
  }
}

/** The error in a failed response. `fallback` is the code for a response without a problem body, such as that of a proxy. */
export async function readError(response: Response, fallback?: string): Promise<RequestError> {
  const { status, headers } = response;
  const isOurs = headers.get('content-type')?.includes('problem+json');
  const problem = await readJson<Partial<Problem> | null>(response).catch(
    () => (isOurs ? { code: 'unavailable' } : null) as Partial<Problem> | null,
  );
  const message = problem?.detail ?? problem?.title ?? `the server returned status ${status}`;
  return new RequestError(
    problem?.code ?? fallback ?? (status === 429 ? 'rate_limited' : status >= 500 || status === 408 ? 'unavailable' : 'bad_request'),
    message,
    Number(headers.get('retry-after')) * 1000 || undefined,
    problem?.reason,
  );
}
