// Helpers for JSON that other clients wrote, and for fitting lists into requests. Pure.

import { isShallow } from '../frame-check';

export type Json = Record<string, unknown>;

export const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null && !Array.isArray(value);

const DEPTH_MAX = 32;

/** Replaces unpaired surrogates, which the library's JSON parser refuses. */
export const wellFormedJson = (value: unknown): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === 'string' ? each.replace(/\p{Cs}/gu, '\ufffd') : each));

/** `undefined` unless the text is a JSON object that is shallow enough to serialise again. */
export function parseObject(text: string | null | undefined): Json | undefined {
  try {
    const value: unknown = JSON.parse(text ?? '');
    return isObject(value) && isShallow(value, DEPTH_MAX) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Splits the items into runs of at most 100, whose JSON has at most `length` characters. */
export function batches<T>(items: readonly T[], length = 60_000): T[][] {
  const runs: T[][] = [];
  let used = Infinity;
  for (const item of items) {
    const size = JSON.stringify(item).length + 1;
    if (used + size > length || runs.at(-1)!.length === 100) {
      runs.push([]);
      used = 0;
    }
    runs.at(-1)!.push(item);
    used += size;
  }
  return runs;
}
