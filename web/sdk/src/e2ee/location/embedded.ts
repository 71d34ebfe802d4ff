// Finds metadata by its signature where no structure leads to it: in a motion photo's video, thumbnails, vendors' trailers and the
// stale headers that recorders and editors leave behind.

import { boxesIn } from './boxes';
import { attempt, numberAt, textOf, type Bytes } from './bytes';
import { cleanHeader, cleanMovie } from './movie';
import { cleanIptc, cleanTiff } from './tiff';
import { cleanXmp } from './xmp';

/** Only this much of each end of a file is searched. */
const END_BYTES = 32 << 20;
const WINDOW_BYTES = 2 << 20;
const SIGNATURE_BYTES_MAX = 16;
const XMP_BYTES_MAX = 64 << 10;

/** Each signature, its offset in the structure, and a function that gets the rest of the file from there and must validate it. */
const SIGNATURES: [string, number, (rest: Bytes) => void][] = [
  ['Exif\0\0', 0, (rest): void => cleanTiff(rest.subarray(6))],
  ['8BIM\x04\x22\0\0', 0, (rest): void => cleanTiff(rest.subarray(12))],
  ['8BIM\x04\x04\0\0', 0, (rest): void => cleanIptc(rest.subarray(12))],
  ['<x:xmpmeta', 0, cleanXmpPacket],
  ['MCC_Data', 0, cleanCountryCode],
  ['ftyp', 4, cleanVideo],
  ['mvhd', 12, cleanStaleHeader],
];

export function sweep(file: Bytes): void {
  for (let start = 0; start < file.length; start += WINDOW_BYTES) {
    if (start >= END_BYTES && file.length - start > END_BYTES) continue;
    const text = textOf(file.subarray(start), WINDOW_BYTES + SIGNATURE_BYTES_MAX);
    for (const [signature, offset, clean] of SIGNATURES) {
      for (let index = text.indexOf(signature); index >= 0; index = text.indexOf(signature, index + 1))
        if (start + index > offset) attempt(() => clean(file.subarray(start + index - offset)));
    }
  }
}

function cleanXmpPacket(rest: Bytes): void {
  const length = textOf(rest, XMP_BYTES_MAX).indexOf('</x:xmpmeta');
  if (length >= 0) cleanXmp(rest.subarray(0, length));
}

/** Samsung phones record the country of the mobile network. */
function cleanCountryCode(rest: Bytes): void {
  if (/^\d{3}/.test(textOf(rest.subarray(8), 3))) rest.fill('0'.charCodeAt(0), 8, 11);
}

function cleanVideo(rest: Bytes): void {
  const size = numberAt(rest, 0, 4);
  if (size >= 16 && size < 256) cleanMovie(rest);
}

/** The enclosing box may have been renamed, so the two possible sizes of `mvhd` identify it. */
function cleanStaleHeader(rest: Bytes): void {
  const [box] = boxesIn(rest);
  if (box && [108, 120].includes(numberAt(box.body, 0, 4))) cleanHeader(box.body);
}
