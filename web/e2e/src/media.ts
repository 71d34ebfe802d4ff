// Sample media for tests, generated with ffmpeg and libvips or built byte by byte.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32, deflateSync } from 'node:zlib';
import { runTool } from './tools';

/** Appears in every metadata block of the samples. */
export const LOCATION = 'secret-garden-47N';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const bigEndian = (value: number, bytes = 4): Buffer => hex(value.toString(16).padStart(bytes * 2, '0'));
const concat = (...pieces: (Buffer | string)[]): Buffer => Buffer.concat(pieces.map((piece) => Buffer.from(piece)));
const riffChunk = (kind: string, body: Buffer): Buffer => concat(kind, bigEndian(body.length).reverse(), body);

/** Orientation 6 (turn a quarter clockwise), and a GPS directory with the area's name. */
export const EXIF: Buffer = concat(
  hex('4d4d002a 00000008 0002 0112 0003 00000001 00060000 8825 0004 00000001 00000026 00000000'),
  hex('0001 001c 0007 00000011 00000038 00000000'),
  LOCATION,
  '\0',
);

export function generate(extension: string, options: string): Buffer {
  const directory = mkdtempSync(join(tmpdir(), 'hubbub-media-'));
  try {
    const path = join(directory, `sample.${extension}`);
    runTool('ffmpeg', ['-v', 'error', '-f', 'lavfi', '-i', ...options.split(' '), path]);
    return readFileSync(path);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Stored sideways, with a location in EXIF, in XMP and after the image's end. */
export function phonePhoto(size = '1600x1200'): Buffer {
  const jpeg = generate('jpg', `testsrc2=size=${size} -frames:v 1 -q:v 2`);
  const segment = (body: Buffer): Buffer => concat(hex('ffe1'), bigEndian(body.length + 2, 2), body);
  return concat(
    jpeg.subarray(0, 2),
    segment(concat('Exif\0\0', EXIF)),
    segment(concat('http://ns.adobe.com/xap/1.0/\0', LOCATION)),
    jpeg.subarray(2),
    LOCATION,
  );
}

/** 320 × 240 pixels. */
export const heic = (): Buffer => runTool('vips', ['copy', 'stdin', '.heic'], generate('png', 'testsrc2=size=320x240 -frames:v 1'));

/** Larger dimensions are only declared; the pixel data stays small. */
export function png(width: number, height: number): Buffer {
  const chunk = (kind: string, body: Buffer): Buffer => concat(bigEndian(body.length), kind, body, bigEndian(crc32(concat(kind, body))));
  const pixels = deflateSync(Buffer.alloc(Math.min((width * 3 + 1) * height, 1 << 20), 1));
  return concat(
    hex('89504e470d0a1a0a'),
    chunk('IHDR', concat(bigEndian(width), bigEndian(height), hex('0802000000'))),
    chunk('eXIf', EXIF),
    chunk('tEXt', concat('Comment\0', LOCATION)),
    chunk('IDAT', pixels),
    chunk('IEND', concat()),
  );
}

/** 64 × 32 pixels before the orientation is applied. */
export function webp(): Buffer {
  const image = generate('webp', 'testsrc2=size=64x32 -frames:v 1').subarray(12);
  const metadata = concat(riffChunk('EXIF', EXIF), riffChunk('XMP ', concat(LOCATION, ' ')));
  return riffChunk('RIFF', concat('WEBP', riffChunk('VP8X', hex('0c000000 3f0000 1f0000')), image, metadata));
}

export const gif = (frames: number): Buffer =>
  concat(
    'GIF89a',
    hex('0100 0100 800000 000000 ffffff 21fe11'),
    LOCATION,
    '\0',
    hex('2c 00000000 01000100 00 02024401 00'.repeat(frames)),
    `;alert("${LOCATION}")`,
  );

/** With sound, in a codec that browsers do not play. */
export const video = (): Buffer =>
  generate('mov', `testsrc2=size=320x180:rate=10 -f lavfi -i sine -t 1 -c:v mjpeg -q:v 2 -metadata title=${LOCATION}`);

/** One second of a siren, as a 16-bit mono WAV file at 44.1 kHz. */
export function siren(): Buffer {
  const rate = 44_100;
  const samples = Buffer.alloc(rate * 2);
  for (let index = 0; index < rate; index++) {
    const angle = (Math.PI * index) / rate;
    samples.writeInt16LE(Math.round(16_384 * Math.sin(6 * angle) * Math.sin(600 * angle + 50 * Math.sin(4 * angle))), index * 2);
  }
  return riffChunk('RIFF', concat('WAVE', riffChunk('fmt ', hex('0100 0100 44ac0000 88580100 0200 1000')), riffChunk('data', samples)));
}

export const PDF = concat(
  '%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n',
  '3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 200]>>endobj\ntrailer<</Root 1 0 R>>\n%%EOF\n',
);
