// Location data in the attributes of ASF files, which are known as WMV and WMA.

import { attempt, LOCATION_NAME, Reader, textOf, type Bytes } from './bytes';
import { cleanCover } from './cover';

/** The GUID of the header object. */
export const ASF_SIGNATURE = '\x30\x26\xb2\x75\x8e\x66\xcf\x11\xa6\xd9\x00\xaa\x00\x62\xce\x6c';
// How the GUIDs of the objects in the header begin.
const HEADER_EXTENSION = '\xb5\x03\xbf\x5f';
const EXTENDED_CONTENT = '\x40\xa4\xd0\xd2';
const METADATA = ['\xea\xcb\xf8\xc5', '\x94\x1c\x23\x44'];
const OBJECT_HEADER_BYTES = 24;

export function cleanAsf(file: Bytes): void {
  const headerBytes = new Reader(file.subarray(16), true).number(8);
  const reader = new Reader(file.subarray(OBJECT_HEADER_BYTES + 6, headerBytes), true);
  while (reader.rest.length > 0) {
    const id = textOf(reader.take(16), 4);
    const length = Math.max(0, reader.number(8) - OBJECT_HEADER_BYTES);
    // The extension's children follow like siblings.
    const body = new Reader(reader.takeAtMost(id === HEADER_EXTENSION ? 22 : length), true);
    if (id === EXTENDED_CONTENT) attempt(() => cleanDescriptors(body));
    else if (METADATA.includes(id)) attempt(() => cleanRecords(body));
  }
}

function cleanDescriptors(reader: Reader): void {
  for (let count = reader.number(2); count > 0; count--) {
    const name = reader.take(reader.number(2));
    // The value's type.
    reader.take(2);
    cleanAttribute(name, reader.takeAtMost(reader.number(2)));
  }
}

function cleanRecords(reader: Reader): void {
  for (let count = reader.number(2); count > 0; count--) {
    // The language and the stream precede the name's length, and the value's type follows it.
    reader.take(4);
    const nameBytes = reader.number(2);
    reader.take(2);
    const valueBytes = reader.number(4);
    cleanAttribute(reader.take(nameBytes), reader.takeAtMost(valueBytes));
  }
}

function cleanAttribute(utf16Name: Bytes, value: Bytes): void {
  const name = textOf(utf16Name).replaceAll('\0', '');
  if (LOCATION_NAME.test(name)) value.fill(0);
  else if (name === 'WM/Picture') cleanCover(value);
}
