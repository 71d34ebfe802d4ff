// The stored record of a sent message whose files are not uploaded yet. Every tab shows it, and can remove or retry its files.

import type { OutgoingMessage } from '@hubbub/sdk';
import { unsentUploads } from '../model/unsent';
import type { Upload } from './store';

export interface FileRecord extends Pick<Upload, 'details' | 'error' | 'willRetry' | 'isStalled' | 'isLost'> {
  /** The file's place in the stored contents, which are written only once. */
  index: number;
  name: string;
}

export interface MessageRecord extends Pick<Upload, 'composer' | 'room'> {
  message: OutgoingMessage;
  files: FileRecord[];
  /** The room's head before the first attempt to post the message. */
  after?: number;
}

export function readRecord(id: string): MessageRecord | undefined {
  const json = unsentUploads.get(id);
  return json ? (JSON.parse(json) as MessageRecord) : undefined;
}

/** A record without files is removed. */
export function writeRecord(id: string, record: MessageRecord): void {
  unsentUploads.set(id, record.files.length > 0 ? JSON.stringify(record) : undefined);
}
