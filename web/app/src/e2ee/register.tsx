// Registers the encryption bar, and closes the composer where encryption cannot run.

import type { Feature } from '../room/extensions';
import { lazy } from '../shell/lazy';

const EncryptionBar = lazy(() => import('./EncryptionBar'));

export const e2ee: Feature = {
  slots: { aboveMessages: ({ view: { room } }) => room.state.encrypted_since && <EncryptionBar room={room.state} /> },
  // The bar explains why.
  wrappers: { composer: ({ room, children }) => (isSecureContext || !room.encrypted_since) && children },
  onDeviceRemoved: async (client, outboxStore) => (await import('./eraseUnsent')).eraseUnsentOfEncryptedRooms(client, outboxStore),
};
