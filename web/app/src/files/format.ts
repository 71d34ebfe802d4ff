// Sizes, durations and upload errors as text.

import { say, spoken } from '../words';
import { sentence } from '../words/errors';

export const IMAGE_TYPES = 'image/jpeg,image/png,image/webp,image/gif';

const UNITS = ['byte', 'kilobyte', 'megabyte', 'gigabyte', 'terabyte'];

export function formatSize(bytes: number): string {
  const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), UNITS.length - 1);
  const { locale } = spoken().number.resolvedOptions();
  return (bytes / 1000 ** power).toLocaleString(locale, {
    style: 'unit',
    unit: UNITS[power],
    unitDisplay: power ? 'short' : 'long',
    maximumFractionDigits: 1,
  });
}

export const formatDuration = (ms: number): string => `${Math.floor(ms / 60_000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, '0')}`;

export function uploadError(error: unknown): string {
  if (error instanceof DOMException) return say('upload.unreadable');
  const detail = sentence({ message: error instanceof Error ? error.message : '' });
  const interrupted = say('upload.interrupted');
  return sentence(error, {
    too_long: `${say('upload.tooLarge')} ${detail}`,
    forbidden: detail,
    read_only: say('upload.diskFull'),
    offline: interrupted,
    unavailable: interrupted,
  });
}
