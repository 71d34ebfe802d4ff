// Converts WebSocket frames of both subprotocols to and from their JSON form, so that one fault works for either encoding.

import type { ClientEvent, Event, ServerEvent } from '@hubbub/sdk';
import { decode, encode } from '@msgpack/msgpack';

type KeysOf<Union> = Union extends unknown ? keyof Union : never;
/** A union of single-key objects as one object with optional keys, which allows `frame.ok?.seq`. */
type Flattened<Union> = { [Key in KeysOf<Union>]?: Extract<Union, Record<Key, unknown>>[Key] };

export type ClientFrame = Flattened<ClientEvent>;
export type ServerFrame = Flattened<ServerEvent>;

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Fields that stay text in MessagePack even if they look like an ID. */
const TEXT_FIELDS = new Set(['text', 'name', 'topic', 'data', 'draft', 'reason']);

export function decodeFrame(data: Buffer, binary: boolean): object {
  return (binary ? mapLeaves(decode(data), idToText) : JSON.parse(data.toString())) as object;
}

export function encodeFrame(frame: object, binary: boolean): Uint8Array | string {
  return binary ? encode(mapLeaves(frame, idToBytes), { ignoreUndefined: true }) : JSON.stringify(frame);
}

/** The events that a frame delivers live or on resume. */
export const liveEvents = (frame: ServerFrame): Event[] => (frame.event ? [frame.event] : (frame.events?.events ?? []));

export const carries = (frame: ServerFrame, room: string): boolean => liveEvents(frame).some((event) => event.room === room);

/** One line for a failure report, without tokens or message text. */
export function summarize(frame: object): string {
  const [type, body] = Object.entries(frame)[0] ?? ['(empty)', {}];
  const fields = { ...(body as Record<string, unknown>) };
  const shown = ['id', 'room', 'seq', 'cmid', 'prev', 'after', 'before', 'from', 'to', 'head', 'start', 'code'].filter(
    (key) => key in fields,
  );
  return [type, ...shown.map((key) => `${key}=${String(fields[key]).replace(/^[0-9a-f-]{30}/, '…')}`)].join(' ');
}

function mapLeaves(value: unknown, convert: (leaf: unknown, key: string) => unknown, key: string = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => mapLeaves(item, convert, key));
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return convert(value, key);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, mapLeaves(field, convert, name)]));
}

function idToText(leaf: unknown): unknown {
  if (!(leaf instanceof Uint8Array) || leaf.length !== 16) return leaf;
  const hex = Buffer.from(leaf).toString('hex');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function idToBytes(leaf: unknown, key: string): unknown {
  return typeof leaf === 'string' && UUID.test(leaf) && !TEXT_FIELDS.has(key) ? Buffer.from(leaf.replaceAll('-', ''), 'hex') : leaf;
}
