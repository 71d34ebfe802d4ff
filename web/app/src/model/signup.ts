// What a name and a password may be, before they are sent. Pure but for the language of the page.

import { LIMITS } from '@hubbub/sdk';
import { say } from '../words';

export const USERNAME_BYTES_MIN = 2;
export type SignField = 'name' | 'display' | 'password';
export interface SignForm { name: string; display: string; password: string }

/** Characters that hide, reorder or fake text: the node refuses them in names. */
const TREACHEROUS = /[\p{Cc}\u00AD\u061C\u180E\u200B\u200E\u200F\u2028-\u202E\u2060-\u206F\uFEFF\uFFF9-\uFFFB\u{E0000}-\u{E007F}]/u;

const bytes = (text: string): number => new TextEncoder().encode(text).length;

/** The first field that cannot be right, with a sentence for it. To sign in, only that there is something: older rules may have been others. */
export function checked({ name, display, password }: SignForm, signup: boolean): { field: SignField; text: string } | null {
  if (!name) return { field: 'name', text: say('sign.writeName') };
  if (!password) return { field: 'password', text: say(signup ? 'sign.choosePassword' : 'sign.writePassword') };
  if (!signup) return null;
  for (const [field, text] of [['display', displayNameError(display)], ['name', usernameError(name)], ['password', passwordError(password, name)]] as const) {
    if (text) return { field, text };
  }
  return null;
}

export function displayNameError(display: string): string | null {
  if ([...display].length > LIMITS.NAME_CHARS_MAX) return say('sign.displayLong');
  return TREACHEROUS.test(display) ? say('sign.displayInvisible') : null;
}

export function usernameError(name: string): string | null {
  const [least, most] = [USERNAME_BYTES_MIN, LIMITS.USERNAME_BYTES_MAX];
  if (!/^[a-z0-9._-]+$/i.test(name)) return say('sign.charset');
  if (!/^[a-z0-9]/i.test(name)) return say('sign.firstLetter');
  return name.length < least || name.length > most ? say('sign.nameLength', { least, most }) : null;
}

export function passwordError(password: string, username: string): string | null {
  if (bytes(password) < LIMITS.PASSWORD_BYTES_MIN) return say('sign.passwordShort', { least: LIMITS.PASSWORD_BYTES_MIN });
  if (bytes(password) > LIMITS.PASSWORD_BYTES_MAX) return say('sign.passwordLong', { most: LIMITS.PASSWORD_BYTES_MAX });
  return password.toLowerCase() === username.toLowerCase() ? say('sign.passwordName') : null;
}
