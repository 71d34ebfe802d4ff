// Location data in JPEG XL (ISO/IEC 18181-2) and Canon's CR3. Both have the boxes of a movie, but need those that a movie loses.

import { boxesIn, eraseBox, findBox } from './boxes';
import { numberAt, textOf, type Bytes } from './bytes';
import { XMP_UUID } from './movie';
import { cleanGpsOnly, cleanTiff } from './tiff';
import { cleanXmp } from './xmp';

/** How the ID of the `uuid` box with a CR3 file's metadata begins. */
const CANON_UUID = '\x85\xc0\xb6\x87';

export function cleanJpegXl(file: Bytes): void {
  for (const box of boxesIn(file)) {
    if (box.kind === 'Exif' && box.body.length >= 4) cleanTiff(box.body.subarray(4 + numberAt(box.body, 0, 4)));
    else if (box.kind === 'xml ') cleanXmp(box.body);
    // Compressed metadata cannot be edited in place. The orientation and the colour profile are in the image data.
    else if (box.kind === 'brob' && ['Exif', 'xml '].includes(textOf(box.body, 4))) eraseBox(box);
  }
}

export function cleanCanonRaw(file: Bytes): void {
  for (const { kind, body } of [...boxesIn(findBox(file, 'moov')), ...boxesIn(file)]) {
    const uuid = kind === 'uuid' && textOf(body, 4);
    const gps = uuid === CANON_UUID && findBox(body.subarray(16), 'CMT4');
    if (gps) cleanGpsOnly(gps);
    else if (uuid === XMP_UUID) cleanXmp(body.subarray(16));
  }
}
