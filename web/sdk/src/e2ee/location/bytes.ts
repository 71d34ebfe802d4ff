// Reads binary structures. Every part is a view of the file, so writing to it changes the file.

export type Bytes = Uint8Array<ArrayBuffer>;

/** Reads from the front of `rest`, and throws a `RangeError` at its end. */
export class Reader {
  constructor(
    public rest: Bytes,
    private readonly isLittleEndian: boolean = false,
  ) {}

  take(length: number): Bytes {
    if (length > this.rest.length) throw new RangeError('the structure is truncated');
    return this.takeAtMost(length);
  }

  takeAtMost(length: number): Bytes {
    const taken = this.rest.subarray(0, length);
    this.rest = this.rest.subarray(taken.length);
    return taken;
  }

  number(length: number): number {
    const bytes = this.take(length);
    const append = (value: number, byte: number): number => value * 256 + byte;
    return this.isLittleEndian ? bytes.reduceRight(append, 0) : bytes.reduce(append, 0);
  }
}

export const numberAt = (bytes: Bytes, offset: number, length: number): number => new Reader(bytes.subarray(offset)).number(length);

/** Returns `undefined` if the structure is damaged, so that the caller continues with the next one. */
export function attempt<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

const TEXT_BYTES_MAX = 8 << 20;
const UTF16 = new TextDecoder('utf-16le');

/** One character per byte, so that indexes are offsets. */
export const textOf = (bytes: Bytes, limit: number = TEXT_BYTES_MAX): string => UTF16.decode(new Uint16Array(bytes.subarray(0, limit)));
export const bytesOf = (text: string): Bytes => Uint8Array.from(text, (character) => character.charCodeAt(0));

export function concat(pieces: Bytes[]): Bytes {
  const joined = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let offset = 0;
  for (const piece of pieces) {
    joined.set(piece, offset);
    offset += piece.length;
  }
  return joined;
}

/** The names of keys and properties for location data. DJI drones write "Longtitude". */
export const LOCATION_NAME = /gps|location|latitude|longt?itude|altitude|iso6709/i;
