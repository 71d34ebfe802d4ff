// The recovery key: the backup's 256-bit private key in Crockford's base32. It also encrypts the private cross-signing keys.

const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const KEY_BYTES = 32;
const SYMBOLS = 52;
const NONCE_BYTES = 12;

const decode = (base64: string): Uint8Array<ArrayBuffer> => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
const encode = (bytes: Iterable<number>): string => btoa(String.fromCharCode(...bytes)).replace(/=+$/, '');

/** Regroups digits of `from` bits into `count` digits of `to` bits, most significant first. */
function regroup(digits: number[], from: number, to: number, count: number): number[] {
  const value = digits.reduce((sum, digit) => (sum << BigInt(from)) | BigInt(digit), 0n);
  return Array.from({ length: count }, (_, index) => Number(BigInt.asUintN(to, value >> BigInt(to * (count - 1 - index)))));
}

export function formatRecoveryKey(base64: string): string {
  return regroup([...decode(base64)], 8, 5, SYMBOLS)
    .map((digit) => ALPHABET[digit])
    .join('')
    .replace(/.{4}(?!$)/g, '$& ');
}

/** Returns base64. Ignores case, spaces and hyphens, and reads O as 0 and I or L as 1. */
export function parseRecoveryKey(text: string): string | undefined {
  const symbols = text
    .toUpperCase()
    .replace(/[\s\p{Pd}\p{Cf}]/gu, '')
    .replace(/O/g, '0')
    .replace(/[IL]/g, '1');
  const digits = Array.from(symbols, (symbol) => ALPHABET.indexOf(symbol));
  return digits.length === SYMBOLS && digits[0]! < 2 && !digits.includes(-1) ? encode(regroup(digits, 5, 8, KEY_BYTES)) : undefined;
}

async function deriveKey(base64: string): Promise<CryptoKey> {
  const material = await crypto.subtle.importKey('raw', decode(base64), 'HKDF', false, ['deriveKey']);
  const hkdf = { name: 'HKDF', hash: 'SHA-256', salt: new Uint8Array(), info: new TextEncoder().encode('hubbub cross-signing keys') };
  return crypto.subtle.deriveKey(hkdf, material, { name: 'AES-GCM', length: 256 }, false, ['encrypt', 'decrypt']);
}

export async function sealSecrets(key: string, secrets: string[]): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const sealed = await crypto.subtle.encrypt(
    { name: 'AES-GCM', iv },
    await deriveKey(key),
    new TextEncoder().encode(JSON.stringify(secrets)),
  );
  return encode([...iv, ...new Uint8Array(sealed)]);
}

/** `undefined` if the key is wrong or the data was altered. */
export async function openSecrets(key: string, sealed: string): Promise<string[] | undefined> {
  try {
    const bytes = decode(sealed);
    const plain = await crypto.subtle.decrypt(
      { name: 'AES-GCM', iv: bytes.slice(0, NONCE_BYTES) },
      await deriveKey(key),
      bytes.slice(NONCE_BYTES),
    );
    return JSON.parse(new TextDecoder().decode(plain)) as string[];
  } catch (error) {
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}
