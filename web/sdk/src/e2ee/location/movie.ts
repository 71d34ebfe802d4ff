// Location data in the user data, metadata keys and private boxes of MP4, QuickTime, HEIC and AVIF files.

import { boxesIn, eraseBox, findBox, type Box } from './boxes';
import { attempt, LOCATION_NAME, numberAt, textOf, type Bytes } from './bytes';
import { cleanItems } from './heif';
import { hasPngMetadata } from './raster';
import { Tracks } from './tracks';
import { cleanXmp } from './xmp';

/** Titles, credits, chapters and playback hints. Other user data goes, because each camera maker has a private box for its position. */
const KEPT_USER_DATA = [
  ...'name titl auth dscp cprt perf gnre albm yrrc date chpl kind tagc tsel strk hnti hinf LOOP free'.split(' '),
  ...'nam ART alb aut cmt cpy day des gen mak mod swr too enc'.split(' ').map((kind) => `©${kind}`),
];
/** How the IDs of the `uuid` boxes that players need begin: spherical video, PIFF protection, Smooth Streaming and Sony's profiles. */
const KEPT_UUIDS = ['\xff\xcc\x82\x63', '\xd0\x8a\x4f\x18', '\xa5\xd4\x0b\x30', 'PROF', 'USMT'];
export const XMP_UUID = '\xbe\x7a\xcf\xcb';
const LOCATION_BOXES = ['©xyz', 'loci', 'gps ', 'GPS ', 'gps0', 'udat'];
/** Editors leave old metadata in padding. */
const LEFTOVERS = /©xyz|loci\0|iso6709|latitude|\$g[pn]rmc/i;
const KEY_BYTES_MAX = 256;
const TRACK_PATH = ['trak', 'mdia', 'minf'];

export function isMovie(file: Bytes): boolean {
  const label = textOf(file.subarray(4), 4);
  if (label.startsWith('ftyp')) return true;
  // Old QuickTime files have no signature, and a text may also have "free" at its fifth byte.
  return /^(moov|mdat|wide|free|skip|pnot)/.test(label) && findBox(file, 'moov', 'mvhd') !== undefined;
}

/** Offsets in the boxes count from the start of `file`. */
export function cleanMovie(file: Bytes): void {
  const tracks = new Tracks(file);
  for (const box of boxesIn(file)) {
    if (box.kind === 'ftyp' && box.start.length < file.length) return;
    if (box.kind === 'moov') {
      tracks.cleanMovie(box.body);
      cleanHeader(box.body);
    } else if (box.kind === 'moof') attempt(() => tracks.cleanFragment(box));
    else if (box.kind === 'meta') attempt(() => cleanItems(file, box.body.subarray(4)));
    cleanAnnotation(box);
  }
}

/** Handles the body of a `moov` box, without following its offsets. */
export function cleanHeader(body: Bytes, depth: number = 0): void {
  for (const box of boxesIn(body)) {
    if (box.kind === TRACK_PATH[depth]) cleanHeader(box.body, depth + 1);
    else cleanAnnotation(box);
  }
}

/** Handles the boxes that can appear at any level. */
function cleanAnnotation(box: Box): void {
  const uuid = box.kind === 'uuid' ? textOf(box.body, 4) : undefined;
  if (box.kind === 'udta') cleanUserData(box.body);
  else if (box.kind === 'meta') cleanMetadata(box.body);
  else if (uuid === XMP_UUID) cleanXmp(box.body.subarray(16));
  else if (LOCATION_BOXES.includes(box.kind) || (uuid !== undefined && !KEPT_UUIDS.includes(uuid))) eraseBox(box);
  else cleanLeftovers(box);
}

function cleanLeftovers(box: Box): void {
  if (['free', 'skip', 'xml '].includes(box.kind) && LEFTOVERS.test(textOf(box.body))) eraseBox(box);
}

function cleanUserData(body: Bytes): void {
  for (const box of boxesIn(body)) {
    if (box.kind === 'meta') cleanMetadata(box.body);
    else if (box.kind === 'XMP_') cleanXmp(box.body);
    // QuickTime may end the list with zeros.
    else if (box.kind === '\0\0\0\0') box.body.fill(0);
    else if (KEPT_USER_DATA.includes(box.kind)) cleanLeftovers(box);
    else eraseBox(box);
  }
}

function cleanMetadata(body: Bytes): void {
  // The box has a version in MP4, and none in QuickTime.
  const children = body.subarray(textOf(body, 4) === '\0\0\0\0' ? 4 : 0);
  const locationKeys = new Set<number>();
  for (const [index, key] of [...boxesIn(findBox(children, 'keys')?.subarray(8))].entries()) {
    if (!LOCATION_NAME.test(textOf(key.body, KEY_BYTES_MAX))) continue;
    locationKeys.add(index + 1);
    key.body.fill('x'.charCodeAt(0));
  }
  for (const box of boxesIn(children)) {
    if (box.kind === 'ilst') for (const item of boxesIn(box.body)) cleanItem(item, locationKeys);
    else if (box.kind === 'udta' || box.kind === 'uuid') eraseBox(box);
    else cleanLeftovers(box);
  }
}

function cleanItem(item: Box, locationKeys: Set<number>): void {
  if (item.kind.startsWith('\0')) {
    const isLocation = locationKeys.has(numberAt(item.start, 4, 4)) || /latitude/i.test(textOf(item.body));
    // A list with keys allows no padding, so the item stays, with its value's type and locale.
    if (isLocation) for (const value of boxesIn(item.body)) value.body.fill(0, 8);
  } else if (item.kind === '©xyz' || (item.kind === '----' && LOCATION_NAME.test(textOf(item.body, KEY_BYTES_MAX)))) eraseBox(item);
  else if (item.kind === 'covr' && hasPngMetadata(item.body)) eraseBox(item);
}
