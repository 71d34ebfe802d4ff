// Encrypts a JSON value with AES-256-GCM, under a key that HKDF-SHA-256 derives from a secret.

const NONCE_BYTES = 12;

export interface SealingKey {
  secret: Uint8Array<ArrayBuffer>;
  /** HKDF's `info`, which separates the uses of a secret. */
  purpose: string;
}

export const fromBase64 = (base64: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
export const toBase64 = (bytes: Iterable<number>): string =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')).replace(/=+$/, '');
export const randomBase64 = (bytes: number): string => toBase64(crypto.getRandomValues(new Uint8Array(bytes)));

async function derive({ secret, purpose }: SealingKey): Promise<CryptoKey> {
  const material = await crypto.subtle.importKey('raw', secret, 'HKDF', false, ['deriveKey']);
  const hkdf = { name: 'HKDF', hash: 'SHA-256', salt: new Uint8Array(), info: new TextEncoder().encode(purpose) };
  return crypto.subtle.deriveKey(hkdf, material, { name: 'AES-GCM', length: 256 }, false, ['encrypt', 'decrypt']);
}

export async function seal(key: SealingKey, value: unknown): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const sealed = await crypto.subtle.encrypt({ name: 'AES-GCM', iv }, await derive(key), new TextEncoder().encode(JSON.stringify(value)));
  return toBase64([...iv, ...new Uint8Array(sealed)]);
}

/** `undefined` if the key is wrong, or the data was altered or is no JSON. */
export async function unseal(key: SealingKey, sealed: string): Promise<unknown> {
  try {
    const bytes = fromBase64(sealed);
    const iv = bytes.slice(0, NONCE_BYTES);
    const plain = await crypto.subtle.decrypt({ name: 'AES-GCM', iv }, await derive(key), bytes.slice(NONCE_BYTES));
    return JSON.parse(new TextDecoder().decode(plain));
  } catch (error) {
    if (error instanceof DOMException || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
