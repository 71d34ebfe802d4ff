// Marks the administrator whose first-run setup is unfinished. The mark outlasts a reload.

import type { UserId } from '@hubbub/sdk';

const STORAGE_KEY = 'hubbub.firstRun';

export const markFirstRun = (admin: UserId): void => localStorage.setItem(STORAGE_KEY, admin);
export const isFirstRun = (user: UserId): boolean => localStorage.getItem(STORAGE_KEY) === user;
export const clearFirstRun = (): void => localStorage.removeItem(STORAGE_KEY);
