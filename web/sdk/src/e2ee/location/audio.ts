// Location tags and cover art in MP3, FLAC, Ogg and CAF files. A converter copies tags from the video or voice memo that it reads.

import { attempt, concat, LOCATION_NAME, Reader, textOf, type Bytes } from './bytes';
import { cleanCover, cleanEncodedCover } from './cover';

const KEY_BYTES_MAX = 256;
const FLAC_COMMENT = 4;
const FLAC_PICTURE = 6;
const PICTURE_COMMENT = /^(METADATA_BLOCK_PICTURE|COVERART)$/i;
/** How each codec's first packet begins, and the offset of the comments in its second one. */
const OGG_CODECS = Object.entries({ OpusHead: 8, '\x01vorbis': 7, '\x80theora': 7, '\x7fFLAC': 4, Speex: 0, OVP80: 7 });
/** The comments of all streams start within a file's first pages. */
const OGG_PAGES_CHECKED = 32;

/** Cleans the pictures of an ID3v2 tag, and blanks the user-defined text frames whose description names a location. */
export function cleanId3(file: Bytes): void {
  const sizeOf = (bytes: Bytes, bits: number): number => bytes.reduce((size, byte) => size * 2 ** bits + byte, 0);
  const reader = new Reader(file);
  const header = reader.take(10);
  const frames = new Reader(reader.takeAtMost(sizeOf(header.subarray(6), 7)));
  const version = header[3];
  const [frameBytes, fieldBytes] = version === 2 ? [6, 3] : [10, 4];
  while (frames.rest.length >= frameBytes && frames.rest[0] !== 0) {
    const frame = frames.take(frameBytes);
    const kind = textOf(frame, fieldBytes);
    const body = frames.takeAtMost(sizeOf(frame.subarray(fieldBytes, 2 * fieldBytes), version === 4 ? 7 : 8));
    if (kind === 'APIC' || kind === 'PIC') {
      // Unsynchronisation inserts bytes, so the offsets in the picture's metadata cannot be followed.
      const isUnsynchronised = (header[5]! & 0x80) !== 0 || (version === 4 && (frame[9]! & 2) !== 0);
      if (!isUnsynchronised) cleanCover(body);
      else if (/exif|xmpmeta/i.test(textOf(body))) body.fill(0);
    }
    const isUtf16 = body[0] === 1 || body[0] === 2;
    const description = textOf(body.subarray(1), KEY_BYTES_MAX).split(isUtf16 ? '\0\0' : '\0')[0]!;
    if (kind.startsWith('TXX') && LOCATION_NAME.test(description.replaceAll('\0', ''))) body.fill(0);
  }
  if (textOf(reader.rest, 4) === 'fLaC') cleanFlac(reader.rest);
}

export function cleanFlac(file: Bytes): void {
  const reader = new Reader(file.subarray(4));
  for (let flags = 0; flags < 0x80;) {
    flags = reader.number(1);
    const body = reader.takeAtMost(reader.number(3));
    if ((flags & 0x7f) === FLAC_COMMENT) blankComments(body);
    else if ((flags & 0x7f) === FLAC_PICTURE) cleanCover(body);
  }
}

/** Blanks the values in a Core Audio file's `info` chunks whose key names a location. */
export function cleanCaf(file: Bytes): void {
  for (const reader = new Reader(file.subarray(8)); reader.rest.length > 0;) {
    const kind = textOf(reader.take(4));
    const body = reader.takeAtMost(reader.number(8));
    if (kind !== 'info') continue;
    const entries = new Reader(body.subarray(4));
    const takeString = (): Bytes => entries.take(entries.rest.indexOf(0) + 1 || entries.rest.length);
    while (entries.rest.length > 0) {
      const key = textOf(takeString());
      const value = takeString();
      if (LOCATION_NAME.test(key)) value.fill(0x20, 0, -1);
    }
  }
}

/** A page of an Ogg stream (RFC 3533). */
interface Page {
  whole: Bytes;
  payload: Bytes;
  stream: string;
  isContinuation: boolean;
}

function readPage(reader: Reader): Page {
  const start = reader.rest;
  const header = reader.take(27);
  const payload = reader.take(reader.take(header[26]!).reduce((sum, length) => sum + length, 0));
  const whole = start.subarray(0, start.length - reader.rest.length);
  return { whole, payload, stream: textOf(header.subarray(14), 4), isContinuation: (header[5]! & 1) === 1 };
}

export function cleanOgg(file: Bytes): void {
  const reader = new Reader(file);
  /** By stream, until its second page has been seen. */
  const offsets = new Map<string, number | undefined>();
  for (let index = 0; index < OGG_PAGES_CHECKED; index++) {
    const first = readPage(reader);
    const offset = offsets.get(first.stream);
    const codec = offsets.has(first.stream) ? undefined : OGG_CODECS.find(([start]) => textOf(first.payload, start.length) === start);
    offsets.set(first.stream, codec?.[1]);
    if (offset === undefined) continue;
    const pages = [first];
    for (const following = new Reader(reader.rest); following.rest.length > 0;) {
      const page = readPage(following);
      if (!page.isContinuation || page.stream !== first.stream) break;
      pages.push(page);
    }
    const packet = new Reader(concat(pages.map(({ payload }) => payload)));
    attempt(() => blankComments(packet.rest.subarray(offset)));
    for (const { whole, payload } of pages) {
      payload.set(packet.take(payload.length));
      new DataView(whole.buffer, whole.byteOffset).setUint32(22, oggChecksum(whole.fill(0, 22, 26)), true);
    }
  }
}

function oggChecksum(page: Bytes): number {
  let crc = 0;
  for (const byte of page) {
    crc ^= byte << 24;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc < 0 ? 0x04c1_1db7 : 0);
  }
  return crc;
}

/** Overwrites the `NAME=value` entries of a Vorbis comment that name a location, and cleans its pictures. */
function blankComments(comment: Bytes): void {
  const reader = new Reader(comment, true);
  reader.take(reader.number(4));
  for (let count = reader.number(4); count > 0; count--) {
    const entry = reader.take(reader.number(4));
    const equals = entry.indexOf('='.charCodeAt(0));
    const name = textOf(entry, Math.max(equals, 0));
    if (PICTURE_COMMENT.test(name)) cleanEncodedCover(entry.subarray(equals + 1));
    else if (LOCATION_NAME.test(name)) entry.fill('X'.charCodeAt(0), 0, equals).fill(0x20, equals + 1);
  }
}
