// Location data in TIFF and BigTIFF directories, which are also the format of Exif and of DNG photos.

import { attempt, bytesOf, Reader, textOf, type Bytes } from './bytes';
import { cleanXmp } from './xmp';

/** Also that of Olympus and Panasonic raw photos. */
export const TIFF_HEADER: RegExp = /^(II[*+U]\0|MM\0[*+]|IIR[OS]|MMOR)/;
const ORIENTATION = 274;
const SUBDIRECTORIES = 330;
const XMP = 700;
const IPTC = 33_723;
const EXIF = 34_665;
const GPS = 34_853;
const GPS_TAG_MAX = 31;
const GPS_VALUE_BYTES_MAX = 4096;
/** By field type. */
const UNIT_BYTES = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4, 0, 0, 8, 8, 8];
const UTF8_TYPE = 129;
/** The codes and names of a place, city, sublocation, state and country. */
const IPTC_PLACES = [26, 27, 90, 92, 95, 100, 101];

interface Entry {
  tag: number;
  unitBytes: number;
  value: Bytes;
}

interface Directory {
  bytes: Bytes;
  entries: Entry[];
  next?: number;
}

class Tiff {
  readonly first: number;
  private readonly offsetBytes: number;

  constructor(private readonly file: Bytes) {
    if (!TIFF_HEADER.test(textOf(file, 4))) throw new RangeError('no TIFF header');
    this.offsetBytes = textOf(file, 4).includes('+') ? 8 : 4;
    this.first = this.reader(file.subarray(this.offsetBytes)).number(this.offsetBytes);
  }

  reader(bytes: Bytes): Reader {
    return new Reader(bytes, this.file[0] === 0x49);
  }

  /** `undefined` if the first entry is invalid: a wrong pointer must not lead to overwritten pixels. */
  directory(offset: number): Directory | undefined {
    const reader = this.reader(this.file.subarray(offset));
    const entries: Entry[] = [];
    attempt(() => {
      const count = reader.number(this.offsetBytes === 8 ? 8 : 2);
      while (entries.length < Math.min(count, 0xffff)) entries.push(this.entry(reader));
    });
    if (offset < 8 || !entries[0]?.unitBytes) return undefined;
    const bytes = this.file.subarray(offset, this.file.length - reader.rest.length);
    return { bytes, entries, next: attempt(() => reader.number(this.offsetBytes)) };
  }

  private entry(reader: Reader): Entry {
    const tag = reader.number(2);
    const type = reader.number(2);
    const unitBytes = type === UTF8_TYPE ? 1 : (UNIT_BYTES[type] ?? 0);
    const length = reader.number(this.offsetBytes) * unitBytes;
    const inline = reader.take(this.offsetBytes);
    const offset = this.reader(inline).number(this.offsetBytes);
    const outside = offset < 8 ? inline : this.file.subarray(offset);
    return { tag, unitBytes, value: (length <= this.offsetBytes ? inline : outside).subarray(0, length) };
  }
}

/** Returns an Exif block that holds nothing but the orientation, if `exif` has one. */
export function orientationOnly(exif: Bytes): Bytes | undefined {
  return attempt(() => {
    const tiff = new Tiff(exif);
    const entry = tiff.directory(tiff.first)?.entries.find(({ tag }) => tag === ORIENTATION);
    const orientation = entry && tiff.reader(entry.value).number(entry.unitBytes);
    if (!orientation || orientation > 8) return undefined;
    // The header, a directory with one SHORT entry, and no next directory.
    return bytesOf(`MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0${String.fromCharCode(orientation)}\0\0\0\0\0\0`);
  });
}

export function cleanTiff(file: Bytes): void {
  const tiff = attempt(() => new Tiff(file));
  if (!tiff) return;
  // Iteration includes the offsets that are added meanwhile, each once.
  const offsets = new Set([tiff.first]);
  for (const offset of offsets) {
    const directory = tiff.directory(offset);
    if (directory?.next) offsets.add(directory.next);
    for (const { tag, unitBytes, value } of directory?.entries ?? []) {
      const pointers = tiff.reader(value);
      const pointer = (): number => pointers.number(Math.max(unitBytes, 4));
      attempt(() => {
        if (tag === SUBDIRECTORIES || tag === EXIF) while (pointers.rest.length > 0) offsets.add(pointer());
        else if (tag === GPS) emptyGps(tiff.directory(pointer()));
        else if (tag === XMP) cleanXmp(value);
        else if (tag === IPTC) cleanIptc(value);
      });
    }
  }
}

/** The file's first directory is the GPS directory. */
export function cleanGpsOnly(file: Bytes): void {
  const tiff = new Tiff(file);
  emptyGps(tiff.directory(tiff.first));
}

/** Zeros are a directory without entries. */
function emptyGps(directory?: Directory): void {
  if (!directory || directory.entries[0]!.tag > GPS_TAG_MAX || directory.entries.length > 2 * GPS_TAG_MAX) return;
  for (const { value } of directory.entries) if (value.length <= GPS_VALUE_BYTES_MAX) value.fill(0);
  directory.bytes.fill(0);
}

export function cleanIptc(records: Bytes): void {
  const reader = new Reader(records);
  while (reader.rest.length >= 5 && reader.number(1) === 0x1c) {
    const [record, dataset] = reader.take(2);
    const value = reader.takeAtMost(reader.number(2));
    if (record === 2 && IPTC_PLACES.includes(dataset!)) value.fill(0x20);
  }
}
