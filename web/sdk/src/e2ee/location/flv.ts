// Location data in the script tags of Flash videos, whose values are in AMF0.

import { attempt, LOCATION_NAME, numberAt, Reader, textOf, type Bytes } from './bytes';
import { sweep } from './embedded';

const SCRIPT_TAG = 18;
/** Metadata precedes the first frames. */
const TAGS_CHECKED = 64;
const DEPTH_MAX = 16;
const STRING = 2;
const OBJECT = 3;
const MAP = 8;
const ARRAY = 10;
const LONG_STRING = 12;
/** The sizes of a number, a boolean, null, undefined, a reference and a date, by type. */
const FIXED_BYTES: Record<number, number> = { 0: 8, 1: 1, 5: 0, 6: 0, 7: 2, 11: 10 };

export function cleanFlv(file: Bytes): void {
  const reader = new Reader(file.subarray(numberAt(file, 5, 4)));
  for (let index = 0; index < TAGS_CHECKED; index++) {
    // The previous tag's size comes first.
    const header = reader.take(15);
    const body = new Reader(reader.takeAtMost(numberAt(header, 5, 3)));
    if (header[4] !== SCRIPT_TAG) continue;
    sweep(body.rest);
    attempt(() => {
      while (body.rest.length > 0) cleanValue(body, false, 0);
    });
  }
}

/** Reads one value, and blanks the numbers and strings that belong to a location. */
function cleanValue(reader: Reader, isLocation: boolean, depth: number): void {
  if (depth >= DEPTH_MAX) throw new RangeError('the value is nested too deeply');
  const kind = reader.number(1);
  if (kind === ARRAY) {
    for (let count = reader.number(4); count > 0; count--) cleanValue(reader, isLocation, depth + 1);
  } else if (kind === OBJECT || kind === MAP) {
    // Writers do not keep a map's count accurate.
    if (kind === MAP) reader.take(4);
    for (let name; (name = textOf(reader.take(reader.number(2)))) !== '';)
      cleanValue(reader, isLocation || LOCATION_NAME.test(name), depth + 1);
    reader.take(1);
  } else {
    const isText = kind === STRING || kind === LONG_STRING;
    const length = isText ? reader.number(kind === STRING ? 2 : 4) : FIXED_BYTES[kind];
    if (length === undefined) throw new RangeError('the value has an unknown type');
    const value = reader.takeAtMost(length);
    if (isLocation) value.fill(isText ? 0x20 : 0);
  }
}
