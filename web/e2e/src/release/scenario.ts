// What the recorder writes in the browser, and the tests expect. Recorded releases depend on these texts: add, but do not change.

import type { Locator } from 'playwright-core';
import type { Tab } from '../browser';
import type { SavedStorage } from './storage';

export const CACHED = 'a cached message';
export const DRAFT = 'a draft on the server';
export const OFFLINE_DRAFT = 'a draft that the server lacks';
export const QUEUED = 'a message queued offline';
export const SAVED_DOCUMENT = 'Saved text.';
export const UNSAVED_EDIT = ' Unsaved text.';
export const ENCRYPTED = { received: 'an encrypted greeting', edited: 'an edited secret', missed: 'sent after the browser closed' };
export const ENCRYPTED_FILE = { name: 'secret.txt', content: 'encrypted file content' };
/** In the room `uploads`, from 0.6.0 on. */
export const UNSENT_FILE = { name: 'plan.txt', content: 'unsent file content', caption: 'a file queued offline' };

/** The content of `browser.json`. The browser is that of the user `ben`. */
export interface BrowserFixture {
  storage: SavedStorage;
  document: string;
  recoveryKey: string;
  /** Whether the room `cached` has `OFFLINE_DRAFT`, from 0.5.0 on. */
  hasOfflineDraft?: boolean;
}

export const editor = (tab: Tab): Locator => tab.page.getByRole('textbox', { name: 'Document text' });

/** Waits until the open room shows a message that the server has confirmed. */
export const reads = (tab: Tab, text: string): Promise<void> =>
  tab.list.locator('[data-state="done"] .markdown').filter({ hasText: text }).waitFor();
