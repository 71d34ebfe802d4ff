// Encrypts uploads, and downloads and decrypts the attachments of encrypted rooms.

import { RequestError, type Attachment, type FileInfo } from '@hubbub/sdk';
import type { EncryptedAttachment, EncryptedFile } from '@hubbub/sdk/e2ee';
import { IMAGE_TYPES } from './format';

const CACHED_BYTES_MAX = 200_000_000;

export const hasSecret = (attachment: Attachment): attachment is EncryptedAttachment => 'secret' in attachment;

/** Also measures an image, which the server cannot do. */
export async function encryptUpload(original: File): Promise<EncryptedFile> {
  const { file, details } = await (await import('@hubbub/sdk/e2ee')).encryptFile(original);
  const image = IMAGE_TYPES.split(',').includes(original.type) ? await createImageBitmap(original).catch(() => null) : null;
  const size = image && { width: image.width, height: image.height };
  image?.close();
  return { file, details: { ...details, ...size } };
}

/** Keeps recent files in memory, because rows are mounted again while the user scrolls. */
export class DecryptedFiles {
  private readonly entries = new Map<string, { content: Promise<Blob>; bytes: number }>();

  /** `stored` describes the ciphertext, and has an absolute link. */
  get(attachment: EncryptedAttachment, stored: FileInfo): Promise<Blob> {
    const key = `${attachment.id}/${attachment.secret}`;
    const entry = this.entries.get(key) ?? { content: download(attachment, stored.url), bytes: stored.attachment.size };
    entry.content.catch(() => this.entries.delete(key));
    this.entries.set(key, entry);
    let total = 0;
    for (const [other, { bytes }] of [...this.entries].reverse()) if ((total += bytes) > CACHED_BYTES_MAX) this.entries.delete(other);
    return entry.content;
  }

  clear(): void {
    this.entries.clear();
  }
}

async function download(attachment: EncryptedAttachment, url: string): Promise<Blob> {
  const response = await fetch(url).catch(() => null);
  if (!response?.ok) throw new RequestError(response?.status === 404 ? 'not_found' : 'offline', 'the download failed');
  return (await import('@hubbub/sdk/e2ee')).decryptFile(await response.blob(), attachment);
}
