// The box structure that MP4, QuickTime, HEIC and AVIF share (ISO/IEC 14496-12, section 4.2).

import { bytesOf, Reader, textOf, type Bytes } from './bytes';

export interface Box {
  kind: string;
  /** From the box's first byte to the end of its parent. */
  start: Bytes;
  /** Shorter than declared in a truncated file. */
  body: Bytes;
}

/** Ends at the first damaged box. */
export function* boxesIn(parent: Bytes | undefined): Generator<Box> {
  const reader = new Reader(parent ?? new Uint8Array());
  while (reader.rest.length >= 8) {
    const start = reader.rest;
    const size = reader.number(4);
    const kind = textOf(reader.take(4));
    const length = size === 0 ? Infinity : size === 1 && reader.rest.length >= 8 ? reader.number(8) - 16 : size - 8;
    if (length < 0) return;
    yield { kind, start, body: reader.takeAtMost(length) };
  }
}

/** The body of the first box at this path. */
export function findBox(parent: Bytes | undefined, kind: string, ...path: string[]): Bytes | undefined {
  for (const box of boxesIn(parent)) if (box.kind === kind) return path[0] ? findBox(box.body, path[0], ...path.slice(1)) : box.body;
  return undefined;
}

/** Like `findBox`, but a missing box counts as damage. */
export function requireBox(parent: Bytes, kind: string, ...path: string[]): Bytes {
  const body = findBox(parent, kind, ...path);
  if (!body) throw new RangeError('a required box is missing');
  return body;
}

/** Turns a box into padding, so that every offset in the file stays valid. */
export function eraseBox({ start, body }: Box): void {
  start.set(bytesOf('free'), 4);
  body.fill(0);
}
