// Location data in the cover art of audio files, which may be a photo.

import { attempt, bytesOf, textOf, type Bytes } from './bytes';
import { sweep } from './embedded';
import { stripJpeg, stripPng } from './raster';

/** Enough for the media type and the description, which precede the image. */
const PREFIX_BYTES_MAX = 4096;

/** `tag` holds an image after a prefix of any format. */
export function cleanCover(tag: Bytes): void {
  const start = textOf(tag, PREFIX_BYTES_MAX).search(/\x89PNG|\xff\xd8\xff[\xdb-\xff]/);
  if (start >= 0) {
    const image = tag.subarray(start);
    const strip = image[0] === 0xff ? stripJpeg : stripPng;
    const stripped = attempt(() => strip(image));
    // Decoders ignore what follows the image.
    image.fill(0);
    if (stripped && stripped.length <= image.length) image.set(stripped);
  }
  sweep(tag);
}

/** Like `cleanCover`, for a tag in Base64. One that cannot be checked is blanked. */
export function cleanEncodedCover(text: Bytes): void {
  const encoded = textOf(text, text.length);
  text.fill(0x20);
  if (encoded.length % 4 !== 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(encoded)) return;
  const tag = bytesOf(atob(encoded));
  cleanCover(tag);
  text.set(bytesOf(btoa(textOf(tag, tag.length))));
}
