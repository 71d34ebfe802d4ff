// An encrypted photo or video has no location. ExifTool writes and reads the locations, and ffmpeg and libvips read the pixels.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decryptFile, encryptFile } from '@hubbub/sdk/e2ee';
import { afterAll, expect, test } from 'vitest';
import { CONVERTED, decoded, hasLocation, withLocation } from '../src/converted';
import { EXIF, generate, gif, heic, LOCATION, PDF, phonePhoto, png, siren, webp } from '../src/media';
import { runTool } from '../src/tools';

const STILL = 'testsrc2=size=128x64 -frames:v 1';
const CLIP = 'testsrc2=size=128x64:rate=5:duration=1';
const PHOTO_TAGS = ['-GPSLatitude=47.5', `-GPSAreaInformation=${LOCATION}`, '-XMP:GPSLongitude=8.5', `-XMP:City=${LOCATION}`];
const VIDEO_TAGS = ['Keys', 'UserData', 'ItemList'].map((group) => `-${group}:GPSCoordinates=47.5,8.5`);
const directory = mkdtempSync(join(tmpdir(), 'hubbub-location-'));
afterAll(() => rmSync(directory, { recursive: true }));

function saved(content: Buffer | string, name = 'sample'): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

function tagged(content: Buffer): Buffer {
  const path = saved(content);
  const tags = content.includes('mvhd') ? [...VIDEO_TAGS, '-XMP:GPSLongitude=8.5', `-LocationInformation=${LOCATION}`] : PHOTO_TAGS;
  runTool('exiftool', ['-q', '-overwrite_original', '-XMP:Title=Weekend', ...tags, path]);
  return readFileSync(path);
}

async function received(content: Buffer): Promise<Buffer> {
  const { file, details } = await encryptFile(new File([new Uint8Array(content)], 'sample'));
  const decrypted = await decryptFile(file, details);
  expect(decrypted.size).toBe(details.size);
  return Buffer.from(await decrypted.arrayBuffer());
}

const tagsOf = (content: Buffer, ...tags: string[]) =>
  String(runTool('exiftool', ['-a', '-ee', '-n', '-s3', ...tags, '-location:all', '-warning', saved(content)])).trim();
const frames = (content: Buffer) => String(runTool('ffmpeg', ['-v', 'error', '-i', saved(content), '-map', 'v', '-f', 'md5', '-']));
const pixels = (content: Buffer) => String(runTool('vips', ['avg', saved(content)]));

test.each([
  ['JPEG', () => phonePhoto('128x64'), '6'],
  ['PNG', () => png(12, 24), '6'],
  ['WebP', webp, '6'],
  ['GIF', () => gif(2), ''],
])('%s keeps its pixels and orientation, and no other metadata', async (_, make, orientation) => {
  const [original, output] = [make(), await received(make())];
  expect([original.includes(LOCATION), output.includes(LOCATION)]).toEqual([true, false]);
  expect([tagsOf(output, '-Orientation'), pixels(output)]).toEqual([orientation, pixels(original)]);
});

test.each([
  ['HEIC', heic, pixels],
  ['AVIF', () => generate('avif', `${STILL} -c:v libaom-av1 -cpu-used 8`), frames],
  ['TIFF', () => generate('tif', `${STILL} -pix_fmt rgb24`), pixels],
  ['MP4', () => generate('mp4', `${CLIP} -movflags +faststart`), frames],
  ['MOV', () => generate('mov', CLIP), frames],
])('%s loses its location, and keeps its title and pixels', async (_, make, decode) => {
  const original = tagged(make());
  const output = await received(original);
  expect(tagsOf(original)).toContain('47.5');
  expect([tagsOf(output, '-XMP:Title'), output.includes(LOCATION), decode(output)]).toEqual(['Weekend', false, decode(original)]);
});

test.each([
  ['webm', ''],
  ['webm', ' -live 1'],
  ['mkv', ''],
])('%s%s loses its location tags', async (extension, options) => {
  const original = generate(
    extension,
    `${CLIP} -metadata location=${LOCATION} -metadata:s:v location=${LOCATION} -metadata artist=Ann${options}`,
  );
  const output = await received(original);
  expect([original.includes(LOCATION), output.includes(LOCATION), output.includes('Ann')]).toEqual([true, false, true]);
  expect(frames(output)).toBe(frames(original));
});

test.each(['mp3', 'flac', 'ogg', 'opus', 'oga', 'spx'])('%s loses its location tag, and keeps its sound', async (extension) => {
  const original = generate(extension, `sine=duration=0.2 -metadata location=${LOCATION} -metadata artist=Ann`);
  const output = await received(original);
  const sound = (content: Buffer) =>
    String(runTool('ffmpeg', ['-v', 'error', '-err_detect', 'crccheck', '-i', saved(content), '-f', 'md5', '-']));
  expect([original.includes(LOCATION), output.includes(LOCATION), output.includes('Ann')]).toEqual([true, false, true]);
  expect(sound(output)).toBe(sound(original));
});

test.each(CONVERTED)('%s loses the location in its %s', async (extension, place) => {
  const original = withLocation(extension, place, saved);
  const output = await received(original);
  expect([hasLocation(saved(original), place), hasLocation(saved(output), place)]).toEqual([true, false]);
  expect(decoded(saved(output))).toBe(decoded(saved(original)));
});

test('JPEG XL and raw photos lose their location', async () => {
  const box = (kind: string, ...body: (Buffer | string)[]) => {
    const whole = Buffer.concat([Buffer.alloc(4), ...[kind, ...body].map((part) => Buffer.from(part))]);
    whole.writeUInt32BE(whole.length);
    return whole;
  };
  const gpsOnly = Buffer.from(EXIF);
  gpsOnly.writeUInt32BE(0x26, 4);
  for (const original of [
    Buffer.concat([box('JXL ', 'mark'), box('Exif', Buffer.alloc(4), EXIF), box('brob', 'xml ', LOCATION)]),
    Buffer.concat([box('ftyp', 'crx '), box('moov', box('uuid', Buffer.from('85c0b687'.padEnd(32, '0'), 'hex'), box('CMT4', gpsOnly)))]),
    Buffer.concat([Buffer.from('MMOR'), EXIF.subarray(4)]),
    Buffer.concat([Buffer.from('FUJIFILMCCD-RAW Exif\0\0'), EXIF]),
  ]) {
    const output = await received(original);
    expect([output.length, output.includes(LOCATION)]).toEqual([original.length, false]);
  }
});

test.each([
  ['mp4', 'mov_text -movflags +faststart'],
  ['mp4', 'mov_text -movflags +frag_keyframe+empty_moov'],
  ['mkv', 'srt'],
])('subtitles are emptied only if they hold a position (%s, %s)', async (extension, options) => {
  const withSubtitle = (text: string) =>
    generate(extension, `${CLIP} -i ${saved(`1\n00:00:00,000 --> 00:00:01,000\n${text}\n`, 'text.srt')} -c:s ${options}`);
  const [drone, film] = [withSubtitle('[latitude: 47.51234] [longitude: 8.51234]'), withSubtitle('Hello')];
  const output = await received(drone);
  expect([drone.includes('47.51234'), output.includes('47.51234'), frames(output)]).toEqual([true, false, frames(drone)]);
  expect((await received(film)).equals(film)).toBe(true);
});

test('a video that is appended to a photo loses its location too', async () => {
  const original = Buffer.concat([heic(), Buffer.from('trailer'), generate('mov', `${CLIP} -metadata location=+47.5123+008.5123/`)]);
  expect([original.includes('47.5123'), (await received(original)).includes('47.5123')]).toEqual([true, false]);
});

test('other files are unchanged, and truncated or damaged media can still be sent', async () => {
  for (const other of [PDF, siren(), Buffer.from('The free map shows each latitude')])
    expect((await received(other)).equals(other)).toBe(true);
  const samples = [phonePhoto('16x16'), png(2, 2), webp(), gif(1), tagged(heic()), tagged(generate('mov', CLIP)), generate('webm', CLIP)];
  for (const sample of samples) {
    for (let step = 1; step < 40; step++) {
      const offset = Math.floor((sample.length * step) / 40);
      await received(sample.subarray(0, offset));
      await received(Buffer.from(sample).fill(0xff, offset, offset + 1));
    }
  }
  expect((await received(samples[0]!.subarray(0, -40))).includes(LOCATION)).toBe(false);
});
