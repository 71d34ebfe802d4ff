// The state of uploads and custom emoji. Only this file, `slots.tsx` and `checkFiles.ts` are part of the first load.

import { fallbackText, type Attachment, type CustomEmoji, type OutboxFiles, type Upload } from '@hubbub/sdk';
import { create } from 'zustand';

interface FilesState {
  /** Set once the file service has loaded, which is before any file is staged. */
  outbox?: OutboxFiles;
  uploads: readonly Upload[];
  /** The emoji and stickers of all the user's workspaces, those of the current one first. */
  emoji: readonly CustomEmoji[];
}

export const useFiles = create<FilesState>(() => ({ uploads: [], emoji: [] }));

/** A composer's files are the group of its draft key. */
export const isStaged = (upload: Upload, composer: string): boolean => upload.group === composer;

/** Whether the text is only the list of file names that the server gives a message without a caption. */
export const isFallbackText = ({ attachments = [] }: { attachments?: Attachment[] }, text: string): boolean =>
  !text || text === fallbackText(attachments);
