// UTF-8 and Base64 without `TextEncoder`, `atob` and `btoa`, which not every React Native engine has.
// A byte string has one character per byte.

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Replaces each half of a surrogate pair that stands alone, as truncated text can have. `encodeURIComponent` throws on those. */
export const percentEncode = (text: string): string => encodeURIComponent(text.replace(/[\ud800-\udfff]/gu, '\ufffd'));

/** Returns a byte string. */
export const utf8 = (text: string): string =>
  percentEncode(text).replace(/%(..)/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));

/** The size of the text in UTF-8, in bytes. */
export const utf8Length = (text: string): number => percentEncode(text).replace(/%../g, ' ').length;

/** Cuts values of `from` bits into values of `to` bits. The last one is filled with zeros. */
function regroup(values: number[], from: number, to: number): number[] {
  const bits = values.map((value) => value.toString(2).padStart(from, '0')).join('');
  return Array.from({ length: Math.ceil(bits.length / to) }, (_, n) => parseInt(bits.slice(n * to, (n + 1) * to).padEnd(to, '0'), 2));
}

/** Encodes the text's UTF-8, with padding. */
export function toBase64(text: string): string {
  const bytes = Array.from(utf8(text), (byte) => byte.charCodeAt(0));
  const digits = regroup(bytes, 8, 6).map((digit) => ALPHABET[digit]);
  return digits.join('').padEnd(Math.ceil(digits.length / 4) * 4, '=');
}

/** Computed, because `ALPHABET` does not compress. In base 36 the digits precede the letters, and in Base64 they follow them. */
function valueOf(digit: string): number {
  if ('+-'.includes(digit)) return 62;
  if ('/_'.includes(digit)) return 63;
  return parseInt(digit, 36) + (digit < 'A' ? 52 : digit < 'a' ? -10 : 16);
}

/** Decodes unpadded Base64url to a byte string. */
export function fromBase64Url(text: string): string {
  let bytes = '';
  let bits = 0;
  let count = 0;
  for (const digit of text) {
    bits = (bits << 6) | valueOf(digit);
    count += 6;
    if (count >= 8) bytes += String.fromCharCode((bits >> (count -= 8)) & 0xff);
  }
  return bytes;
}
