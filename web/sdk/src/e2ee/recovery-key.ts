// The recovery key: the backup's 256-bit private key in Crockford's base32. It also encrypts the private cross-signing keys.

import { fromBase64, randomBase64, seal, toBase64, unseal, type SealingKey } from './seal';

const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const KEY_BYTES = 32;
const SYMBOLS = 52;

/** Regroups digits of `from` bits into `count` digits of `to` bits, most significant first. */
function regroup(digits: number[], from: number, to: number, count: number): number[] {
  const value = digits.reduce((sum, digit) => (sum << BigInt(from)) | BigInt(digit), 0n);
  return Array.from({ length: count }, (_, index) => Number(BigInt.asUintN(to, value >> BigInt(to * (count - 1 - index)))));
}

export function formatRecoveryKey(base64: string): string {
  return regroup([...fromBase64(base64)], 8, 5, SYMBOLS)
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
  return digits.length === SYMBOLS && digits[0]! < 2 && !digits.includes(-1) ? toBase64(regroup(digits, 5, 8, KEY_BYTES)) : undefined;
}

/** Returns a new recovery key, which takes effect with `createRecoveryKey`. */
export const generateRecoveryKey = (): string => formatRecoveryKey(randomBase64(KEY_BYTES));

const sealingKey = (base64: string): SealingKey => ({ secret: fromBase64(base64), purpose: 'hubbub cross-signing keys' });

export const sealSecrets = (key: string, secrets: string[]): Promise<string> => seal(sealingKey(key), secrets);

/** `undefined` if the key is wrong or the data was altered. */
export async function openSecrets(key: string, sealed: string): Promise<string[] | undefined> {
  try {
    return (await unseal(sealingKey(key), sealed)) as string[] | undefined;
  } catch (error) {
    // The key is no base64.
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}
