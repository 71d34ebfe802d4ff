// Repeats and shares requests.

import { RequestError } from './codes';

const TRIES_MAX = 5;

/** Repeats `request` after temporary errors, with back-off, up to five times in all. */
export async function retry<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof RequestError) || !error.temporary || attempt >= TRIES_MAX) throw error;
      const delayMs = Math.max(error.retryAfterMs ?? 0, 250 * 2 ** attempt);
      await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
  }
}

/** Sends a query that may ask for reactions as `totals`. A 0.6.0 node refuses that, and is asked again for single reactions. */
export function withTotalsIfKnown<Query extends { totals?: unknown }, T>(query: Query, request: (query: Query) => Promise<T>): Promise<T> {
  if (query.totals === undefined) return request(query);
  return request(query).catch((error: Partial<RequestError>) => {
    if (error.code !== 'bad_request') throw error;
    const { totals: _totals, ...others } = query;
    return request(others as Query);
  });
}

/** Wraps `request` so that a call whose first argument has the same JSON as a pending call's gets that call's promise. */
export function sharePending<Arguments extends unknown[], T>(
  request: (...args: Arguments) => Promise<T>,
): (...args: Arguments) => Promise<T> {
  const pending = new Map<string, Promise<T>>();
  return (...args) => {
    const key = JSON.stringify(args[0]);
    if (!pending.has(key)) {
      pending.set(
        key,
        request(...args).finally(() => pending.delete(key)),
      );
    }
    return pending.get(key)!;
  };
}
