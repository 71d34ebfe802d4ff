// UUIDs: made by the client for its requests and rooms. No registry, no state.

/** A UUIDv7 (RFC 9562, 5.7): 48 bits of milliseconds, then randomness. */
export function uuidv7(now: number = Date.now()): string {
  // React Native has no `crypto`. These ids must be unique, but need not be secret.
  const empty = new Uint8Array(16);
  const bytes = globalThis.crypto?.getRandomValues?.(empty) ?? empty.map(() => Math.random() * 256);
  for (let i = 0; i < 6; i++) bytes[i] = Math.floor(now / 256 ** (5 - i));
  bytes[6] = (bytes[6]! & 0x0f) | 0x70;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

export const NIL = '00000000-0000-0000-0000-000000000000';
