// Where the user's unconfirmed work is stored. It outlasts an ended login, but not a chosen sign-out or another user's sign-in.

import { openDB, type IDBPDatabase } from 'idb';
import { UserStorage, type Drafts } from '@hubbub/sdk/browser';

export const REPLIES_ITEM = 'hubbub.replies';
const DOCUMENTS_DATABASE = 'hubbub-documents';
export const DOCUMENTS_STORE = 'unsaved';
/** Releases up to 0.4.0 stored all drafts in this item, including confirmed ones. */
const LEGACY_DRAFTS_ITEM = 'hubbub.drafts';

export const unsent = new UserStorage('hubbub');
/** Release 0.6.0 kept here the sent messages whose files were not uploaded yet. */
export const legacyUploads = new UserStorage('hubbub.unsent.uploads');
unsent.on('erased', () => {
  legacyUploads.erase();
  for (const item of [REPLIES_ITEM, LEGACY_DRAFTS_ITEM]) localStorage.removeItem(item);
  globalThis.indexedDB?.deleteDatabase(DOCUMENTS_DATABASE);
});

export const openUnsavedDocuments = (): Promise<IDBPDatabase> =>
  openDB(DOCUMENTS_DATABASE, 1, { upgrade: (created) => void created.createObjectStore(DOCUMENTS_STORE) });

export async function hasUnsavedDocuments(): Promise<boolean> {
  const database = await openUnsavedDocuments();
  return (await database.count(DOCUMENTS_STORE).finally(() => database.close())) > 0;
}

/** The cached rooms must be restored first, because they tell which drafts the server has confirmed. */
export function migrateDrafts(drafts: Drafts): void {
  const legacy = JSON.parse(localStorage.getItem(LEGACY_DRAFTS_ITEM) ?? '{}') as Record<string, string>;
  for (const [key, text] of Object.entries(legacy)) if (text !== drafts.get(key)) drafts.set(key, text);
  localStorage.removeItem(LEGACY_DRAFTS_ITEM);
}
