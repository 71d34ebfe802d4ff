// Encrypts files with Web Crypto's AES-256-GCM. Each file has its own key, which travels inside the encrypted message.

import { RequestError } from '../codes';
import type { Attachment } from '../types';
import { removeLocation } from './location/remove';

/** `secret` is the key followed by the nonce, in base64. The other fields describe the decrypted file. */
export type EncryptedAttachment = Attachment & { secret: string };

export interface EncryptedFile {
  /** Upload this. Its name and type say nothing about the original. */
  file: File;
  /** Add the upload's `id` and send it as an attachment. */
  details: Omit<EncryptedAttachment, 'id'>;
}

/** Web Crypto has no streaming interface, so a file must fit into memory. */
export const ENCRYPTED_FILE_BYTES_MAX = 1 << 30;
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const OPAQUE_TYPE = 'application/octet-stream';
/** A blob URL has the page's origin, so types that can run scripts, such as HTML and SVG, must not be kept. */
const PASSIVE_TYPE = /^(image\/(png|jpeg|gif|webp|avif)|(audio|video)\/[a-z\d.-]+)(?=;|$)/;

/** First removes the location from a photo or video, which the server cannot do. */
export async function encryptFile(file: File): Promise<EncryptedFile> {
  if (file.size > ENCRYPTED_FILE_BYTES_MAX) throw new RequestError('too_long', 'an encrypted file can have at most 1 GiB');
  const content = removeLocation(new Uint8Array(await file.arrayBuffer()));
  const secret = crypto.getRandomValues(new Uint8Array(KEY_BYTES + NONCE_BYTES));
  return {
    file: new File([await transform('encrypt', secret, content)], 'encrypted', { type: OPAQUE_TYPE }),
    details: {
      name: file.name,
      size: content.length,
      content_type: file.type || OPAQUE_TYPE,
      secret: btoa(String.fromCharCode(...secret)),
    },
  };
}

/** Rejects with `bad_request` if the content is not what the sender uploaded. */
export async function decryptFile(content: Blob, attachment: Pick<EncryptedAttachment, 'secret' | 'content_type'>): Promise<Blob> {
  try {
    const secret = Uint8Array.from(atob(attachment.secret), (character) => character.charCodeAt(0));
    return new Blob([await transform('decrypt', secret, await content.arrayBuffer())], {
      type: PASSIVE_TYPE.exec(attachment.content_type)?.[0] ?? OPAQUE_TYPE,
    });
  } catch {
    throw new RequestError('bad_request', 'the file is damaged or its key is wrong');
  }
}

async function transform(direction: 'encrypt' | 'decrypt', secret: Uint8Array, content: BufferSource): Promise<ArrayBuffer> {
  const key = await crypto.subtle.importKey('raw', secret.slice(0, KEY_BYTES), 'AES-GCM', false, [direction]);
  return crypto.subtle[direction]({ name: 'AES-GCM', iv: secret.slice(KEY_BYTES) }, key, content);
}
