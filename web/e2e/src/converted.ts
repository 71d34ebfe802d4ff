// Recordings that have a location in their tags or their cover art. ffmpeg writes and reads them.

import { generate, LOCATION, phonePhoto, png } from './media';
import { runTool } from './tools';

type Place = 'tags' | 'JPEG cover' | 'PNG cover';

export const CONVERTED: [extension: string, place: Place][] = [
  ['flv', 'tags'],
  ['wmv', 'tags'],
  ['caf', 'tags'],
  ['mp3', 'JPEG cover'],
  ['mp3', 'PNG cover'],
  ['flac', 'JPEG cover'],
  ['ogg', 'JPEG cover'],
  ['ogg', 'PNG cover'],
];

/** `save` writes a temporary file and returns its path. */
export function withLocation(extension: string, place: Place, save: (content: Buffer) => string): Buffer {
  const sound = 'sine=duration=0.2';
  if (place === 'tags') return generate(extension, `${sound} -metadata location=${LOCATION}`);
  const [type, image] = place === 'PNG cover' ? ['image/png', png(12, 24)] : ['image/jpeg', phonePhoto('16x16')];
  if (extension !== 'ogg') return generate(extension, `${sound} -i ${save(image)} -map 0 -map 1 -c:v copy -disposition:v attached_pic`);
  // ffmpeg reads Ogg's pictures, but does not write them. Between the type and the image are an empty description and four sizes.
  const number = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');
  const block = Buffer.concat([number(3), number(type.length), Buffer.from(type), Buffer.alloc(20), number(image.length), image]);
  return generate(extension, `${sound} -metadata METADATA_BLOCK_PICTURE=${block.toString('base64')}`);
}

const read = (path: string, options: string): Buffer => runTool('ffmpeg', ['-v', 'error', '-i', path, ...options.split(' '), '-']);

export function hasLocation(path: string, place: Place): boolean {
  if (place === 'tags') return read(path, '-f ffmetadata').includes(LOCATION);
  return read(path, '-map v -c copy -f image2pipe').includes(LOCATION);
}

/** Checksums of the sound and of any picture. */
export const decoded = (path: string): string => String(read(path, '-map 0 -f streamhash'));
