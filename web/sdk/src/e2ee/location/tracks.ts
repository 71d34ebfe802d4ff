// Empties the samples of tracks that record a route (ISO/IEC 14496-12, sections 8.7 and 8.8).

import { boxesIn, findBox, requireBox, type Box } from './boxes';
import { attempt, LOCATION_NAME, numberAt, Reader, textOf, type Bytes } from './bytes';

const TEXT_BYTES_MAX = 16 << 10;
const BASE_IS_FRAGMENT = 0x2_0000;

interface Track {
  /** Absent for a track without locations. */
  clean?: (sample: Bytes) => void;
  defaultSampleBytes: number;
}

export class Tracks {
  private readonly byId = new Map<number, Track>();
  /** A damaged table must not keep the page busy: a file has fewer samples than bytes. */
  private samplesLeft: number;

  constructor(private readonly file: Bytes) {
    this.samplesLeft = file.length;
  }

  cleanMovie(movie: Bytes): void {
    for (const { kind, body } of [...boxesIn(movie), ...boxesIn(findBox(movie, 'mvex'))]) {
      if (kind === 'trak') attempt(() => this.cleanTrack(body));
      const track = kind === 'trex' && body.length >= 20 && this.byId.get(numberAt(body, 4, 4));
      if (track) track.defaultSampleBytes = numberAt(body, 16, 4);
    }
  }

  cleanFragment({ start, body }: Box): void {
    const fragmentStart = start.byteOffset - this.file.byteOffset;
    let dataEnd = fragmentStart;
    for (const box of boxesIn(body)) if (box.kind === 'traf') dataEnd = this.cleanTrackFragment(box.body, fragmentStart, dataEnd);
  }

  private cleanTrack(body: Bytes): void {
    const table = requireBox(body, 'mdia', 'minf', 'stbl');
    const track = { clean: cleanerOf(requireBox(body, 'mdia', 'hdlr'), requireBox(table, 'stsd')), defaultSampleBytes: 0 };
    if (track.clean) attempt(() => this.cleanTable(table, track));
    const header = requireBox(body, 'tkhd');
    this.byId.set(numberAt(header, header[0] === 1 ? 20 : 12, 4), track);
  }

  private cleanTable(table: Bytes, track: Track): void {
    const sizes = new Reader(requireBox(table, 'stsz').subarray(4));
    const runs = new Reader(requireBox(table, 'stsc').subarray(8));
    const narrow = findBox(table, 'stco');
    const offsets = new Reader((narrow ?? requireBox(table, 'co64')).subarray(8));
    const fixedSize = sizes.number(4);
    let remaining = sizes.number(4);
    let perChunk = 0;
    for (let chunk = 1; remaining > 0; chunk++) {
      let offset = offsets.number(narrow ? 4 : 8);
      if (runs.rest.length >= 12 && numberAt(runs.rest, 0, 4) === chunk) perChunk = numberAt(runs.take(12), 4, 4);
      for (let index = 0; index < perChunk && remaining > 0; index++, remaining--)
        offset = this.cleanSample(track, offset, fixedSize || sizes.number(4));
    }
  }

  /** Returns where the data ends, which is where that of the next track starts by default. */
  private cleanTrackFragment(body: Bytes, fragmentStart: number, previousEnd: number): number {
    const header = new Reader(requireBox(body, 'tfhd'));
    const flags = header.number(4);
    const track = this.byId.get(header.number(4)) ?? { defaultSampleBytes: 0 };
    const base = flags & 1 ? header.number(8) : flags & BASE_IS_FRAGMENT ? fragmentStart : previousEnd;
    const [, , defaultSize = track.defaultSampleBytes] = optionalFields(header, flags, [0x2, 0x8, 0x10]);
    let offset = base;
    for (const box of boxesIn(body)) {
      if (box.kind !== 'trun') continue;
      const run = new Reader(box.body);
      const runFlags = run.number(4);
      const count = run.number(4);
      const [relative] = optionalFields(run, runFlags, [0x1, 0x4]);
      // The offset is signed.
      if (relative !== undefined) offset = base + (relative | 0);
      for (let index = 0; index < count; index++) {
        const [, size = defaultSize] = optionalFields(run, runFlags, [0x100, 0x200, 0x400, 0x800]);
        offset = this.cleanSample(track, offset, size);
      }
    }
    return offset;
  }

  /** Returns the offset after the sample. */
  private cleanSample({ clean }: Track, offset: number, size: number): number {
    if (offset < 0 || this.samplesLeft-- <= 0) throw new RangeError('the sample table is damaged');
    clean?.(this.file.subarray(offset, offset + size));
    return offset + size;
  }
}

/** Reads a 32-bit field for each of `bits` that is set in `flags`. */
const optionalFields = (reader: Reader, flags: number, bits: number[]): (number | undefined)[] =>
  bits.map((bit) => (flags & bit ? reader.number(4) : undefined));

function cleanerOf(handlerBox: Bytes, descriptions: Bytes): Track['clean'] {
  const handler = textOf(handlerBox.subarray(8), 4);
  const description = textOf(descriptions.subarray(12), TEXT_BYTES_MAX);
  if (description.startsWith('mebx') && LOCATION_NAME.test(description)) return emptyBoxedSample;
  // Orientation, focus, HDR and time codes.
  if (/^(mebx|it35|tmcd)/.test(description)) return undefined;
  if (/meta|camm|data|ctbx/.test(handler) || /^(camm|gpmd)/.test(description)) return (sample) => void sample.fill(0);
  return /text|sbtl|subt/.test(handler) ? subtitleCleaner() : undefined;
}

/** The samples of Apple's timed metadata are boxes. One with the key 0 means "no value". */
function emptyBoxedSample(sample: Bytes): void {
  if (sample.length >= 8) new DataView(sample.fill(0).buffer, sample.byteOffset).setUint32(0, sample.length);
}

/** Drones and dashboard cameras write their position as subtitles. From the first such line on, all are emptied. */
function subtitleCleaner(): Track['clean'] {
  let isTelemetry = false;
  return (sample) => {
    isTelemetry ||= hasCoordinates(sample);
    if (isTelemetry) sample.fill(0);
  };
}

export function hasCoordinates(subtitle: Bytes): boolean {
  const text = textOf(subtitle, TEXT_BYTES_MAX);
  return (/\.\d{4}/.test(text) && /\.\d.*\.\d/s.test(text) && LOCATION_NAME.test(text)) || /g[pn]rmc,|gpgga,|gps \(n\/a/i.test(text);
}
