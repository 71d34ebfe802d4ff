// Replaces the location properties of an XMP packet with spaces. Other properties stay: HDR gain maps and motion photos need them.

import { LOCATION_NAME, textOf, type Bytes } from './bytes';

const SPACE = 0x20;
const PLACE = /^(City|State|ProvinceState|Country|CountryCode|CountryName)$/;
/** The start of an element, or a whole attribute. */
const PROPERTY = /<([\w.-]+:([\w.-]+))|(?<=\s)(?!xmlns:)[\w.-]+:([\w.-]+)\s*=\s*(?:"[^"]*"?|'[^']*'?)/g;

export function cleanXmp(packet: Bytes): void {
  const text = textOf(packet);
  // A packet that is too long, compressed or in UTF-16 goes as a whole.
  if (text.length < packet.length || !text.includes('xmlns')) return void packet.fill(SPACE);
  for (const { 0: match, 1: element, 2: elementName, 3: attributeName, index } of text.matchAll(PROPERTY)) {
    const name = elementName ?? attributeName!;
    if (!LOCATION_NAME.test(name) && !PLACE.test(name)) continue;
    packet.fill(SPACE, index, element ? endOfElement(text, index, element) : index + match.length);
  }
}

/** An element that is not closed extends to the end. */
function endOfElement(text: string, start: number, name: string): number {
  const past = (from: number, end: string): number => (text.includes(end, from) ? text.indexOf(end, from) + end.length : text.length);
  const content = past(start, '>');
  return text[content - 2] === '/' ? content : past(content, `</${name}>`);
}
