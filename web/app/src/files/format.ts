// Sizes, durations and upload errors as text.

import { FILE_LOST, FILE_UNREADABLE } from '@hubbub/sdk';
import { formatBytes } from '@hubbub/sdk/ui';
import { spoken } from '../words';
import { codeOf, detailOf, sentence } from '../words/errors';
import { t } from '../words/features/unsent';

export const IMAGE_TYPES = 'image/jpeg,image/png,image/webp,image/gif';

export const formatSize = (bytes: number): string => formatBytes(bytes, spoken().number.resolvedOptions().locale);

export const formatDuration = (ms: number): string => `${Math.floor(ms / 60_000)}:${String(Math.floor(ms / 1000) % 60).padStart(2, '0')}`;

export function uploadError(error: unknown): string {
  if (error instanceof DOMException || codeOf(error) === FILE_UNREADABLE) return t('upload.unreadable');
  const detail = spoken().language === 'en' ? detailOf(error as Error) : undefined;
  const interrupted = t('upload.interrupted');
  return sentence(error, {
    too_long: `${t('upload.tooLarge')} ${detail ?? ''}`.trim(),
    forbidden: detail ?? '',
    [FILE_LOST]: t('upload.lost'),
    read_only: t('upload.diskFull'),
    offline: interrupted,
    unavailable: interrupted,
  });
}
