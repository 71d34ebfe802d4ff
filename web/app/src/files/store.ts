// The state of uploads and custom emoji. Only this file, `slots.tsx` and `checkFiles.ts` are part of the first load.

import { fallbackText, type Attachment, type CustomEmoji, type FileId, type OutgoingMessage, type RoomId } from '@hubbub/sdk';
import type { EncryptedFile } from '@hubbub/sdk/e2ee';
import { create } from 'zustand';

export interface Upload {
  key: number;
  /** The draft key of the composer that shows it. */
  composer: string;
  room: RoomId;
  file: File;
  /** What only the sender knows, such as a waveform. */
  details?: Partial<Attachment>;
  /** Set once the user has sent. Uploads that share this object become one message. */
  message?: OutgoingMessage;
  /** What is uploaded to an encrypted room. A resumed upload needs the same bytes. */
  encrypted?: EncryptedFile;
  id?: FileId;
  storedBytes: number;
  running?: AbortController;
  attachment?: Attachment;
  /** When the server last confirmed `attachment`. */
  confirmedAt?: number;
  error?: string;
  /** The error is temporary, and the queue tries again by itself. */
  willRetry?: boolean;
  /** The upload keeps failing although the client is connected, so the user is told while the retries go on. */
  isStalled?: boolean;
  /** The page was reloaded before the content was stored. `file` has only the name. */
  isLost?: boolean;
  /** For another tab's upload, the stored message and the file's index in it. `file` has only the name. */
  elsewhere?: { id: string; index: number };
}

interface FilesState {
  uploads: readonly Upload[];
  /** The emoji and stickers of all the user's workspaces, those of the current one first. */
  emoji: readonly CustomEmoji[];
}

export const useFiles = create<FilesState>(() => ({ uploads: [], emoji: [] }));

export const isStaged = (upload: Upload, composer: string): boolean => upload.composer === composer && !upload.message;

/** Sends the message with the composer's files as soon as they are uploaded. */
export function sendWithFiles(composer: string, message: OutgoingMessage): void {
  useFiles.setState(({ uploads }) => ({
    uploads: uploads.map((upload) => (isStaged(upload, composer) ? { ...upload, message } : upload)),
  }));
}

/** Whether the text is only the list of file names that the server gives a message without a caption. */
export const isFallbackText = ({ attachments = [] }: { attachments?: Attachment[] }, text: string): boolean =>
  !text || text === fallbackText(attachments);
