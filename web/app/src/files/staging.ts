// Adds files to a composer. Their uploads begin at once.

import type { NewUpload, RoomId, UploadQueue } from '@hubbub/sdk';
import { toast } from '../model/state';
import { t } from '../words/features/unsent';

const FILES_PER_MESSAGE = 10;

/** Whether the composer's message can take `count` more files. If not, the user is told. */
export function checkFileLimit(queue: UploadQueue, composer: string, count: number): boolean {
  const fits = queue.of(composer).length + count <= FILES_PER_MESSAGE;
  if (!fits) toast(t('upload.tooMany', { limit: FILES_PER_MESSAGE }));
  return fits;
}

/** Leaves out the files above the limit. */
export function stageFiles(queue: UploadQueue, room: RoomId, composer: string, files: readonly NewUpload[]): void {
  checkFileLimit(queue, composer, files.length);
  queue.add(room, composer, files.slice(0, FILES_PER_MESSAGE - queue.of(composer).length));
}
