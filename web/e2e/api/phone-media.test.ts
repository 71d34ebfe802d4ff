// Photos and videos as phones make them. ExifTool writes and reads the locations, and ffmpeg and libvips read the pixels.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { CONVERTED, decoded, hasLocation, withLocation } from '../src/converted';
import { FolderClient } from '../src/folder';
import { generate, heic, LOCATION, phonePhoto } from '../src/media';
import { HubbubNode } from '../src/node';
import { needs, runTool } from '../src/tools';

const STILL = 'testsrc2=size=128x64 -frames:v 1';
const CLIP = 'testsrc2=size=128x64:rate=5:duration=1 -pix_fmt yuv420p';
const AV1 = '-c:v libaom-av1 -cpu-used 8';
const RED = 'color=0xC81E1E:size=128x64:rate=5';
const PHOTO_TAGS = ['-GPSLatitude=47.5', `-GPSAreaInformation=${LOCATION}`, '-XMP:GPSLongitude=8.5', `-XMP:City=${LOCATION}`];
const VIDEO_TAGS = ['Keys', 'UserData', 'ItemList'].map((group) => `-${group}:GPSCoordinates=47.5,8.5`);

let equipped: HubbubNode, bare: HubbubNode, withTools: FolderClient, withoutTools: FolderClient;

function saved(content: Buffer): string {
  const path = join(bare.directory, 'sample');
  writeFileSync(path, content);
  return path;
}

function tagged(content: Buffer): Buffer {
  const path = saved(content);
  const tags = content.includes('mvhd') ? [...VIDEO_TAGS, '-XMP:GPSLongitude=8.5', `-LocationInformation=${LOCATION}`] : PHOTO_TAGS;
  runTool('exiftool', ['-q', '-overwrite_original', '-XMP:Title=Weekend', ...tags, path]);
  return readFileSync(path);
}

const titleAndLocation = (content: Buffer) =>
  String(runTool('exiftool', ['-a', '-ee', '-s3', '-XMP:Title', '-location:all', '-warning', saved(content)])).trim();
const decode = (content: Buffer, options: string) => runTool('ffmpeg', ['-v', 'error', '-i', saved(content), ...options.split(' '), '-']);
const pixels = (content: Buffer) => (content.includes('mvhd') ? decode(content, '-f md5') : runTool('vips', ['avg', saved(content)]));

function expectRed(content: Buffer): void {
  const [red, ...others] = decode(content, '-frames:v 1 -vf scale=1:1 -pix_fmt rgb24 -f rawvideo');
  expect(red).toBeGreaterThan(160);
  expect(Math.max(...others)).toBeLessThan(45);
}

const toHdr = (transfer: string) =>
  '-vf setparams=color_primaries=bt709:color_trc=bt709:colorspace=smpte170m:range=tv,zscale=t=linear:npl=203,format=gbrpf32le,' +
  `zscale=p=bt2020:t=${transfer}:m=bt2020nc:r=tv:npl=203,format=yuv420p10le -color_primaries bt2020 -color_trc ${transfer} -colorspace bt2020nc`;

async function converted(content: Buffer): Promise<[Buffer, Buffer]> {
  const { id } = (await withTools.upload(withTools.room, 'media', content)).attachment;
  await eventually(async () => (await withTools.info(id)).web_url).toBeDefined();
  const file = await withTools.info(id);
  return [await withTools.download(file.preview_url!), await withTools.download(file.web_url!)];
}

async function member(node: HubbubNode): Promise<FolderClient> {
  const user = await new Api(node.url).person('Ann');
  return new FolderClient(node.url, user, await new Api(node.url).room(user, 'group', {}, []));
}

beforeAll(async () => {
  const missing = { HUBBUB_FILES_FFMPEG: '/missing/ffmpeg', HUBBUB_FILES_VIPS: '/missing/vips' };
  [equipped, bare] = await Promise.all([HubbubNode.start(), HubbubNode.start([], missing)]);
  [withTools, withoutTools] = await Promise.all([member(equipped), member(bare)]);
});
afterAll(() => Promise.all([equipped?.stop(), bare?.stop()]));

test.each([
  ['HEIC', heic, 'application/octet-stream'],
  ['AVIF', () => generate('avif', `${STILL} ${AV1}`), 'image/avif'],
  ['TIFF', () => generate('tif', `${STILL} -pix_fmt rgb24`), 'application/octet-stream'],
  ['MP4', () => generate('mp4', `${CLIP} -movflags +faststart`), 'video/mp4'],
  ['MOV', () => generate('mov', CLIP), 'video/quicktime'],
])('%s loses its location without any tool, and keeps it in the folder', async (name, make, type) => {
  const original = tagged(make());
  expect(titleAndLocation(original)).toContain('47 deg');
  const file = await withoutTools.upload(withoutTools.room, name, original);
  const shared = await withoutTools.download(file.url);
  expect([titleAndLocation(shared), shared.includes(LOCATION), file.attachment.content_type]).toEqual(['Weekend', false, type]);
  expect(pixels(shared)).toEqual(pixels(original));
  expect((await withoutTools.read(await withoutTools.put(name, original))).equals(original)).toBe(true);
});

test.each(['webm', 'mkv', 'ogv', 'mp3', 'flac', 'ogg', 'oga', 'opus'])(
  'a video that was converted to %s loses its location',
  async (extension) => {
    const picture = ['webm', 'mkv', 'ogv'].includes(extension) ? '-f lavfi -i testsrc2=size=128x64:rate=5' : '';
    // The long comment makes Ogg's tags span two pages. ffmpeg cannot write one for Theora.
    const tags = `-metadata comment=${'a'.repeat(extension === 'ogv' ? 1 : 70_000)} -metadata location=${LOCATION} -metadata title=Weekend`;
    const original = generate(extension, `sine ${picture} -t 1 ${tags}`.replace('  ', ' '));
    const shared = await withoutTools.download((await withoutTools.upload(withoutTools.room, extension, original)).url);
    expect([original.includes(LOCATION), shared.includes(LOCATION), shared.includes('Weekend')]).toEqual([true, false, true]);
    expect(decode(shared, '-xerror -f md5')).toEqual(decode(original, '-f md5'));
  },
);

test.each(CONVERTED)('%s loses the location in its %s', async (extension, place) => {
  const original = withLocation(extension, place, saved);
  const shared = await withoutTools.download((await withoutTools.upload(withoutTools.room, extension, original)).url);
  expect([hasLocation(saved(original), place), hasLocation(saved(shared), place)]).toEqual([true, false]);
  expect(decoded(saved(shared))).toBe(decoded(saved(original)));
});

test('Matroska subtitles lose their coordinates', async () => {
  const subtitles = bare.file('flight.srt', '1\n00:00:00,000 --> 00:00:01,000\n[latitude: 47.512345] [longitude: 8.512345]\n');
  const original = generate('mkv', `testsrc2=size=128x64:rate=5:duration=1 -i ${subtitles} -c:s copy`);
  const shared = await withoutTools.download((await withoutTools.upload(withoutTools.room, 'flight', original)).url);
  expect([original.includes('47.512345'), shared.includes('47.512345')]).toEqual([true, false]);
  expect(decode(shared, '-f md5')).toEqual(decode(original, '-f md5'));
});

test('a resumed upload loses a location that spans two parts, in storage too', async () => {
  const original = generate('mov', `testsrc2=size=1280x720 -frames:v 3 -c:v rawvideo -pix_fmt uyvy422 -metadata location=${LOCATION}`);
  const [id, cut] = [await withoutTools.create(withoutTools.room, original.length), original.indexOf(LOCATION) + 8];
  const send = (from: number, to?: number) =>
    withoutTools.status('PATCH', `/v1/uploads/${id}`, original.subarray(from, to), { 'upload-offset': String(from) });
  expect([await send(0, cut), await send(cut)]).toEqual([204, 204]);
  const directory = join(bare.dataDir, 'files', id);
  const stored = Buffer.concat(readdirSync(directory).map((name) => readFileSync(join(directory, name))));
  expect([stored.includes(LOCATION.slice(0, 8)), stored.includes(LOCATION.slice(8))]).toEqual([false, false]);
  expect(pixels(await withoutTools.download((await withoutTools.info(id)).url))).toEqual(pixels(original));
});

test('a JPEG that breaks off in its header loses its location', async () => {
  const file = await withoutTools.upload(withoutTools.room, 'cut.jpg', phonePhoto('64x64').subarray(0, 200));
  expect((await withoutTools.download(file.url)).includes(LOCATION)).toBe(false);
});

test('a 108-megapixel JPEG gets a preview without any tool', async () => {
  const file = await withoutTools.upload(withoutTools.room, 'large.jpg', generate('jpg', 'color=0xC81E1E:size=12000x9000 -frames:v 1'));
  expect(file.attachment).toMatchObject({ width: 12_000, height: 9000 });
  expectRed(await withoutTools.download(file.preview_url!));
});

test('a JPEG that declares two sizes cannot exceed the pixel limit of a web version', async () => {
  const secondSizeThenDamage = Buffer.from('ffc0000b0800012ee001011100ffe1ffff', 'hex');
  const image = runTool('vips', ['black', '.jpg', '4000', '4000']);
  const file = await withTools.upload(withTools.room, 'damaged.jpg', Buffer.concat([image.subarray(0, -2), secondSizeThenDamage]));
  expect(file.web_url).toBeUndefined();
});

test.each([
  ['Each allocation takes 0.0025 seconds', true],
  ['GPS (8.5, 47.1234, 19)', false],
])('the subtitle "%s" is kept: %s', async (text, isKept) => {
  const subtitles = saved(Buffer.from(`1\n00:00:00,000 --> 00:00:01,000\n${text}\n`));
  const original = generate('mp4', `color=size=64x64:duration=1 -f srt -i ${subtitles} -c:s mov_text`);
  const file = await withoutTools.upload(withoutTools.room, 'talk.mp4', original);
  expect([original.includes(text), (await withoutTools.download(file.url)).includes(text)]).toEqual([true, isKept]);
});

test('a transparent preview is no larger than its original', async () => {
  const original = generate('webp', 'testsrc2=size=200x200:alpha=128,format=yuva420p -frames:v 1');
  const file = await withoutTools.upload(withoutTools.room, 'logo.webp', original);
  expect((await withoutTools.download(file.preview_url!)).length).toBeLessThanOrEqual(original.length);
});

test.each([
  ['TIFF', 'tif', '-frames:v 1 -pix_fmt rgb24'],
  ['AVIF', 'avif', `-frames:v 1 ${AV1}`],
  ['PQ AVIF', 'avif', `-frames:v 1 ${AV1} ${toHdr('smpte2084')}`],
  ['HLG AVIF', 'avif', `-frames:v 1 ${AV1} ${toHdr('arib-std-b67')}`],
  ['PQ video', 'mp4', `-t 0.4 ${toHdr('smpte2084')}`],
  ['HLG video', 'mov', `-t 0.4 ${toHdr('arib-std-b67')}`],
])('the preview and web version of %s keep its colours', async (_, extension, options) => {
  if (options.startsWith('-frames')) needs('vips');
  const [preview, web] = await converted(generate(extension, `${RED} ${options}`));
  [preview, web].forEach(expectRed);
  expect(String(runTool('ffprobe', ['-v', 'error', '-show_streams', saved(web)]))).not.toMatch(/bt2020|smpte2084|arib/);
});

test('a poster skips a black opening, and a black video still has one', async () => {
  expectRed((await converted(generate('mp4', `${RED} -t 7 -vf fade=in:st=3:d=1`)))[0]);
  expect((await converted(generate('mp4', 'color=black:size=128x64 -t 0.2')))[0].includes('JFIF')).toBe(true);
});
