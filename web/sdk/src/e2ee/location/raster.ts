// JPEG, PNG, WebP and GIF keep only the blocks needed for display, and their orientation. Data after the image's end goes too: phones
// put second images and videos there, each with its own location.

import { bytesOf, concat, numberAt, Reader, textOf, type Bytes } from './bytes';
import { orientationOnly } from './tiff';

const JPEG_EXIF = 'Exif\0\0';
const JPEG_KEPT = /^(JFIF|ICC_PROFILE|Adobe)/;
const PNG_KEPT = /^([A-Z]...|tRNS|gAMA|cHRM|sRGB|iCCP|cICP|sBIT|pHYs|acTL|fcTL|fdAT)/;
/** draw.io, Excalidraw and PlantUML save a diagram's source in a text chunk. */
const PNG_DIAGRAM = /^(tEXt|zTXt|iTXt)(mxfile|mxGraphModel|application\/vnd\.excalidraw\+json|plantuml)\b/;
const WEBP_KEPT = /^(VP8[ LX]|ALPH|ANIM|ANMF|ICCP)/;
const WEBP_XMP_FLAG = 4;
const WEBP_EXIF_FLAG = 8;

const uint32 = (value: number): Bytes => Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);

function reduceExif(block: Bytes): Bytes | undefined {
  return orientationOnly(block.subarray(textOf(block, JPEG_EXIF.length) === JPEG_EXIF ? JPEG_EXIF.length : 0));
}

/** Stuffed bytes, padding and restart markers belong to the scan. */
function findJpegMarker(bytes: Bytes): number {
  for (let index = bytes.indexOf(0xff); index >= 0 && index + 1 < bytes.length; index = bytes.indexOf(0xff, index + 1)) {
    const kind = bytes[index + 1]!;
    if (kind !== 0 && kind !== 0xff && (kind < 0xd0 || kind > 0xd7)) return index;
  }
  return bytes.length;
}

export function stripJpeg(file: Bytes): Bytes {
  const reader = new Reader(file);
  const kept = [reader.take(2)];
  for (;;) {
    kept.push(reader.take(findJpegMarker(reader.rest)));
    const kind = reader.rest[1] ?? 0;
    if (kind === 0xd9 || reader.rest.length < 4) return concat([...kept, reader.takeAtMost(2)]);
    const segment = reader.takeAtMost(2 + numberAt(reader.rest, 2, 2));
    const body = segment.subarray(4);
    const isMetadata = (kind >> 4 === 0xe || kind === 0xfe) && !JPEG_KEPT.test(textOf(body, 16));
    const exif = kind === 0xe1 && reduceExif(body);
    if (exif) kept.push(Uint8Array.of(0xff, 0xe1, 0, 2 + JPEG_EXIF.length + exif.length), bytesOf(JPEG_EXIF), exif);
    else if (!isMetadata) kept.push(segment);
  }
}

function crc32(bytes: Bytes): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb8_8320 : 0);
  }
  return ~crc;
}

/** For cover art. The sweep cleans a JPEG, but a PNG's metadata has checksums and may be compressed. */
export const hasPngMetadata = (bytes: Bytes): boolean => /\x89PNG.*(eXIf|zTXt|iTXt)/s.test(textOf(bytes));

export function stripPng(file: Bytes): Bytes {
  const reader = new Reader(file);
  const kept = [reader.take(8)];
  while (reader.rest.length >= 8) {
    const chunk = reader.takeAtMost(12 + numberAt(reader.rest, 0, 4));
    const label = textOf(chunk.subarray(4), 48);
    const exif = label.startsWith('eXIf') && reduceExif(chunk.subarray(8));
    if (exif) {
      const content = concat([bytesOf('eXIf'), exif]);
      kept.push(uint32(exif.length), content, uint32(crc32(content)));
    } else if (PNG_KEPT.test(label) || PNG_DIAGRAM.test(label)) kept.push(chunk);
    if (label.startsWith('IEND')) break;
  }
  return concat(kept);
}

export function stripWebp(file: Bytes): Bytes {
  const lengthOf = (chunk: Bytes): number => new Reader(chunk.subarray(4), true).number(4);
  const reader = new Reader(file);
  const kept = [reader.take(12)];
  let removedFlags = WEBP_XMP_FLAG | WEBP_EXIF_FLAG;
  while (reader.rest.length >= 8) {
    const length = lengthOf(reader.rest);
    const chunk = reader.takeAtMost(8 + length + (length % 2));
    const kind = textOf(chunk, 4);
    const exif = kind === 'EXIF' && reduceExif(chunk.subarray(8));
    if (exif) {
      kept.push(bytesOf(kind), uint32(exif.length).reverse(), exif);
      removedFlags = WEBP_XMP_FLAG;
    } else if (WEBP_KEPT.test(kind)) kept.push(chunk);
  }
  const output = concat(kept);
  output.set(uint32(output.length - 8).reverse(), 4);
  if (textOf(output.subarray(12), 4) === 'VP8X') output[20]! &= ~removedFlags;
  return output;
}

export function stripGif(file: Bytes): Bytes {
  const [IMAGE, EXTENSION, FRAME_TIMING, TRAILER] = [0x2c, 0x21, 0xf9, 0x3b];
  const paletteBytes = (flags: number): number => (flags & 0x80 ? 6 << (flags & 7) : 0);
  const reader = new Reader(file);
  const kept = [reader.take(13 + paletteBytes(numberAt(file, 10, 1)))];
  while (reader.rest[0] === IMAGE || reader.rest[0] === EXTENSION) {
    const { rest } = reader;
    let end = rest[0] === IMAGE ? 11 + paletteBytes(rest[9] ?? 0) : 2;
    while (rest[end]) end += 1 + rest[end]!;
    const block = reader.takeAtMost(end + 1);
    if (block[0] === IMAGE || block[1] === FRAME_TIMING || textOf(block.subarray(3), 11) === 'NETSCAPE2.0') kept.push(block);
  }
  // What follows damage may still be frames.
  return concat([...kept, reader.rest[0] === TRAILER ? reader.take(1) : reader.rest]);
}
