// UUIDs: made by the client for its requests and rooms. No registry, no state.

/** A UUIDv7 (RFC 9562, 5.7): 48 bits of milliseconds, then randomness. */
export function uuidv7(now: number = Date.now()): string {
  // React Native has no `crypto`. These ids must be unique, but need not be secret.
  const bytes = globalThis.crypto?.getRandomValues?.(new Uint8Array(16)) ?? new Uint8Array(16).map(() => Math.random() * 256);
  for (let i = 0; i < 6; i++) bytes[i] = Math.floor(now / 2 ** (8 * (5 - i))) & 0xff;
  bytes[6] = (bytes[6]! & 0x0f) | 0x70;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return textOf(bytes);
}

export const NIL = '00000000-0000-0000-0000-000000000000';

function textOf(bytes: Uint8Array): string {
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
