// Stores the refresh token of a statically hosted client, which cannot use the cookie of a server on another origin.

import type { ClientOptions } from '@hubbub/sdk';
import { serverUrl } from './base';

export function refreshTokenStore(): ClientOptions['keep'] {
  if (new URL(serverUrl('')).origin === location.origin) return undefined;
  const key = `hubbub.refresh ${serverUrl('')}`;
  return {
    load: () => localStorage.getItem(key),
    save: (token) => (token ? localStorage.setItem(key, token) : localStorage.removeItem(key)),
  };
}
