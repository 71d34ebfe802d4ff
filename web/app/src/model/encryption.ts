// The part of end-to-end encryption in the first load. The code in `e2ee/` loads once a room is encrypted, and installs the hooks.

import type { Edit, Event } from '@hubbub/sdk';
import { create } from 'zustand';
import type { Content } from './message';
import { getApp } from './state';

interface EncryptionHooks {
  /** The content of a message in an encrypted room. Starts decrypting it if necessary. */
  reveal?: (event: Event, edit: Edit | undefined) => Content;
  /** Replaces the plain sign-out. */
  signOut?: () => void;
}

/** Changes whenever messages were decrypted, so a component that calls `contentOf` must subscribe to it. */
export const useEncryptionHooks = create<EncryptionHooks>(() => ({}));

/** The `localStorage` item with the name of this browser's key store, if it has one. */
export const KEY_STORE_ITEM = 'hubbub.keyStore';
/** Set until that store is deleted, so that a later page finishes the deletion. */
export const KEYS_DISCARDED_ITEM = 'hubbub.keyStore.discarded';
/** The item with the entries of `Rooms.encrypted`. Every tab reads it before it connects, so the server cannot turn encryption off. */
export const ENCRYPTED_ROOMS_ITEM = 'hubbub.encryptedRooms';

/** Changes when keys are discarded, so that `EncryptionRoot` deletes them. */
export const useKeyDiscards = create<number>(() => 0);

/** For a chosen sign-out, another user's sign-in and the removal of this device. A login that merely ends keeps the keys. */
export function discardKeys(): void {
  if (!localStorage.getItem(KEY_STORE_ITEM)) return;
  localStorage.setItem(KEYS_DISCARDED_ITEM, '1');
  useKeyDiscards.setState((count) => count + 1, true);
}

export const isEncrypted = (room: string): boolean => getApp().rooms[room]?.state.encrypted_since !== undefined;
export const encryptedRooms = (): string[] => Object.keys(getApp().rooms).filter(isEncrypted);
