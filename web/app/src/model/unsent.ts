// Where the user's unconfirmed work is stored. It outlasts an ended login, but not a chosen sign-out or another user's sign-in.

import { openDB, type IDBPDatabase } from 'idb';
import { UserStorage, type Drafts } from '@hubbub/sdk/browser';

export const REPLIES_ITEM = 'hubbub.replies';
const DOCUMENTS_DATABASE = 'hubbub-documents';
export const DOCUMENTS_STORE = 'unsaved';
export const UPLOADS_DATABASE = 'hubbub-uploads';
/** Releases up to 0.4.0 stored all drafts in this item, including confirmed ones. */
const LEGACY_DRAFTS_ITEM = 'hubbub.drafts';

export const unsent = new UserStorage('hubbub');
/** The sent messages whose files are not uploaded yet. Their contents are in `UPLOADS_DATABASE`. */
export const unsentUploads = new UserStorage('hubbub.unsent.uploads');
unsent.on('erased', () => {
  unsentUploads.erase();
  for (const item of [REPLIES_ITEM, LEGACY_DRAFTS_ITEM]) localStorage.removeItem(item);
  for (const name of [DOCUMENTS_DATABASE, UPLOADS_DATABASE]) globalThis.indexedDB?.deleteDatabase(name);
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
