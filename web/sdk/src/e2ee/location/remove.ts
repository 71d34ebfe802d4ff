// Removes the location from a photo, video or recording without re-encoding it, by the rules that the server applies to unencrypted
// attachments. Change both together: the server's are in `media/src/location`.

import { ASF_SIGNATURE, cleanAsf } from './asf';
import { cleanCaf, cleanFlac, cleanId3, cleanOgg } from './audio';
import { attempt, textOf, type Bytes } from './bytes';
import { sweep } from './embedded';
import { cleanFlv } from './flv';
import { cleanMatroska } from './matroska';
import { cleanMovie, isMovie } from './movie';
import { stripGif, stripJpeg, stripPng, stripWebp } from './raster';
import { cleanCanonRaw, cleanJpegXl } from './raw';
import { cleanTiff, TIFF_HEADER } from './tiff';

/** It may overwrite `file`. Other formats are returned unchanged. */
export function removeLocation(file: Bytes): Bytes {
  const head = textOf(file, 16);
  if (head.startsWith('\xff\xd8\xff')) return stripJpeg(file);
  if (head.startsWith('\x89PNG\r\n\x1a\n')) return stripPng(file);
  if (/^GIF8[79]a/.test(head)) return attempt(() => stripGif(file)) ?? file;
  if (/^RIFF.{4}WEBP/s.test(head)) return stripWebp(file);
  for (const clean of inPlaceSteps(head, file)) attempt(() => clean(file));
  return file;
}

function inPlaceSteps(head: string, file: Bytes): ((file: Bytes) => void)[] {
  if (TIFF_HEADER.test(head)) return [cleanTiff, sweep];
  // RAF keeps its Exif data in an embedded JPEG.
  if (head.startsWith('FUJIFILMCCD-RAW')) return [sweep];
  if (head.startsWith('ftypcrx ', 4)) return [cleanCanonRaw];
  if (head.startsWith('\0\0\0\x0cJXL ')) return [cleanJpegXl];
  if (head.startsWith('\x1a\x45\xdf\xa3')) return [cleanMatroska];
  if (head.startsWith('OggS')) return [cleanOgg];
  if (head.startsWith('fLaC')) return [cleanFlac];
  if (['ID3\x02', 'ID3\x03', 'ID3\x04'].includes(head.slice(0, 4))) return [cleanId3];
  if (head.startsWith('caff\0\x01')) return [cleanCaf];
  if (head.startsWith('FLV\x01')) return [cleanFlv];
  if (head === ASF_SIGNATURE) return [cleanAsf, sweep];
  return isMovie(file) ? [cleanMovie, sweep] : [];
}
