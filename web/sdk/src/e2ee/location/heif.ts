// The Exif and XMP items of HEIC and AVIF files (ISO/IEC 23008-12).

import { boxesIn, findBox, requireBox } from './boxes';
import { Reader, textOf, type Bytes } from './bytes';
import { cleanTiff } from './tiff';
import { cleanXmp } from './xmp';

type Clean = (item: Bytes) => void;

/** `meta` holds the children of the `meta` box. */
export function cleanItems(file: Bytes, meta: Bytes): void {
  const items = metadataItems(requireBox(meta, 'iinf'));
  const reader = new Reader(requireBox(meta, 'iloc'));
  const version = reader.take(4)[0]!;
  const widths = reader.number(2);
  const [offsetBytes, lengthBytes, baseBytes, indexBytes] = [widths >> 12, (widths >> 8) & 15, (widths >> 4) & 15, widths & 15];
  const idBytes = version < 2 ? 2 : 4;
  for (let count = reader.number(idBytes); count > 0; count--) {
    const clean = items.get(reader.number(idBytes));
    const method = version === 0 ? 0 : reader.number(2) & 15;
    const isExternal = reader.number(2) !== 0;
    const container = method === 1 ? findBox(meta, 'idat') : method === 0 && !isExternal ? file : undefined;
    const base = reader.number(baseBytes);
    const extents = reader.number(2);
    for (let index = 0; index < extents; index++) {
      reader.take(version === 0 ? 0 : indexBytes);
      const offset = base + reader.number(offsetBytes);
      const length = reader.number(lengthBytes);
      const extent = container?.subarray(offset, offset + length);
      if (!clean || !extent) continue;
      if (extents === 1) clean(extent);
      else extent.fill(0);
    }
  }
}

function metadataItems(list: Bytes): Map<number, Clean> {
  const items = new Map<number, Clean>();
  for (const { body } of boxesIn(list.subarray(list[0] === 0 ? 6 : 8))) {
    const reader = new Reader(body);
    const id = reader.number(reader.take(4)[0]! < 3 ? 2 : 4);
    const description = textOf(reader.rest.subarray(2), 1024);
    if (description.startsWith('Exif')) items.set(id, cleanExif);
    else if (/application\/rdf\+xml/i.test(description)) items.set(id, cleanXmp);
  }
  return items;
}

/** Some writers omit or miscount the offset of the TIFF header. */
function cleanExif(item: Bytes): void {
  const start = textOf(item, 1024).search(/II\*\0|MM\0\*/);
  if (start >= 0) cleanTiff(item.subarray(start));
}
