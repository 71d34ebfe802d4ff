// Refuses requests that the server cannot answer: it closes the socket on an oversized frame, and cannot read the `id` of a deeply nested one.

import { RequestError } from './codes';
import { utf8Length } from './encoding';
import { MESSAGE_BYTES_MAX } from './core-limits';

const DEPTH_MAX = 32;

/** Whether objects and arrays are nested at most `levels` deep. */
export const isShallow = (value: unknown, levels: number): boolean =>
  typeof value !== 'object' || value === null || (levels > 0 && Object.values(value).every((each) => isShallow(each, levels - 1)));

export const tooLarge = (): RequestError => new RequestError('too_long', "the request exceeds the server's size limit");

/** Returns the frame's size in bytes. Throws a permanent error if the frame must not be sent. */
export function checkFrame(frame: object): number {
  let json: string;
  try {
    json = JSON.stringify(frame);
  } catch {
    throw new RequestError('bad_request', 'the request is not JSON');
  }
  if (!isShallow(JSON.parse(json), DEPTH_MAX)) throw new RequestError('bad_request', 'the request is nested too deeply');
  const bytes = utf8Length(json);
  if (bytes > MESSAGE_BYTES_MAX) throw tooLarge();
  return bytes;
}
