// Location data in the tags, attached pictures and subtitles of WebM and Matroska files (RFC 9559).

import { LOCATION_NAME, numberAt, Reader, textOf, type Bytes } from './bytes';
import { sweep } from './embedded';
import { hasPngMetadata } from './raster';
import { hasCoordinates } from './tracks';

const SEGMENT = 0x1853_8067;
const TRACKS = 0x1654_ae6b;
const TRACK_ENTRY = 0xae;
const TRACK_NUMBER = 0xd7;
const TRACK_TYPE = 0x83;
const CLUSTER = 0x1f43_b675;
const BLOCK_GROUP = 0xa0;
const BLOCK = 0xa1;
const SIMPLE_BLOCK = 0xa3;
const ATTACHMENTS = 0x1941_a469;
const ATTACHED_FILE = 0x61a7;
const FILE_DATA = 0x465c;
const TAGS = 0x1254_c367;
const TAG = 0x7373;
const SIMPLE_TAG = 0x67c8;
const TAG_NAME = 0x45a3;
const TAG_STRING = 0x4487;
const CHECKSUM = 0xbf;
const VOID = 0xec;
const PARENTS = new Set([SEGMENT, TRACKS, CLUSTER, BLOCK_GROUP, ATTACHMENTS, TAGS, TAG, SIMPLE_TAG]);
const SUBTITLE_TYPE = 17;

interface Element {
  id: number;
  whole: Bytes;
  /** Empty if the size is unknown, as in a live recording. The children then follow like siblings. */
  body: Bytes;
}

export function cleanMatroska(file: Bytes): void {
  const subtitleTracks = new Set<number>();
  /** Returns whether the element may have changed. */
  const clean = (element: Element): boolean => {
    const { id, body } = element;
    if (id === SIMPLE_TAG && isLocationTag(body)) return erase(element);
    if (id === ATTACHED_FILE) return cleanAttachment(element);
    if (id === BLOCK || id === SIMPLE_BLOCK) return cleanBlock(body, subtitleTracks);
    const number = id === TRACK_ENTRY && childOf(body, TRACK_TYPE)?.[0] === SUBTITLE_TYPE && childOf(body, TRACK_NUMBER);
    if (number) subtitleTracks.add(numberAt(number, 0, number.length));
    return PARENTS.has(id) && cleanChildren(body);
  };
  const cleanChildren = (parent: Bytes): boolean => {
    let hasChanged = false;
    for (const element of elementsIn(parent)) hasChanged = clean(element) || hasChanged;
    return hasChanged && dropChecksum(parent);
  };
  cleanChildren(file);
}

/** Converters copy a camera's XMP packet or JSON into a tag of any name. */
function isLocationTag(tag: Bytes): boolean {
  const [name, value] = [TAG_NAME, TAG_STRING].map((id) => textOf(childOf(tag, id) ?? new Uint8Array()));
  return LOCATION_NAME.test(name!) || (name!.toUpperCase() !== 'TITLE' && /latitude/i.test(value!));
}

function cleanAttachment(element: Element): boolean {
  const data = childOf(element.body, FILE_DATA);
  if (!data) return false;
  if (hasPngMetadata(data)) return erase(element);
  sweep(data);
  return dropChecksum(element.body);
}

function cleanBlock(block: Bytes, subtitleTracks: Set<number>): boolean {
  if (subtitleTracks.size === 0) return false;
  const reader = new Reader(block);
  if (!subtitleTracks.has(variableInteger(reader))) return false;
  // The time and the flags precede the text.
  const text = reader.rest.subarray(3);
  if (!hasCoordinates(text)) return false;
  text.fill(0x20);
  return true;
}

/** A checksum is optional, and always a first child. */
function dropChecksum(parent: Bytes): true {
  if (parent[0] === CHECKSUM) parent[0] = VOID;
  return true;
}

/** Turns an element into padding, so that every offset in the file stays valid. */
function erase({ whole }: Element): true {
  const width = Math.min(8, whole.length - 1);
  whole.fill(0);
  whole[0] = VOID;
  let size = whole.length - 1 - width;
  for (let index = width; index >= 1; index--, size = Math.floor(size / 256)) whole[index] = size % 256;
  whole[1]! |= 0x100 >> width;
  return true;
}

function childOf(parent: Bytes, id: number): Bytes | undefined {
  for (const element of elementsIn(parent)) if (element.id === id) return element.body;
  return undefined;
}

/** Ends at the first damaged element. */
function* elementsIn(parent: Bytes): Generator<Element> {
  const reader = new Reader(parent);
  const hasInteger = (): boolean => widthOf(reader) <= Math.min(8, reader.rest.length);
  while (hasInteger()) {
    const start = reader.rest;
    const id = reader.number(widthOf(reader));
    if (!hasInteger()) return;
    const unknown = 2 ** (7 * widthOf(reader)) - 1;
    const size = variableInteger(reader);
    const body = reader.takeAtMost(size >= unknown ? 0 : size);
    yield { id, body, whole: start.subarray(0, start.length - reader.rest.length) };
  }
}

/** The first byte of a variable-size integer has as many leading zeros as there are further bytes (RFC 8794, section 4). */
const widthOf = ({ rest }: Reader): number => Math.clz32(rest[0] ?? 0) - 23;

function variableInteger(reader: Reader): number {
  const width = widthOf(reader);
  return reader.take(width).reduce((value, byte, index) => value * 256 + (index === 0 ? byte & (0xff >> width) : byte), 0);
}
