// The pictures of users and rooms.

import type { Client } from './client';
import type { FilesApi } from './files';
import { LookupCache } from './lookup-cache';

/** The links of pictures, for `api.url`, by `users/<id>` and `rooms/<id>`. Requests are at least `intervalMs` apart. */
export function pictureCache(client: Client, api: FilesApi, intervalMs: number = 0): LookupCache<string> {
  return new LookupCache<string>(client, {
    intervalMs,
    keyOf: (kind, data) => (kind === 'profile' ? `users/${data}` : kind === 'picture' && data),
    async fetch(keys) {
      const ids = (prefix: string): string[] => keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
      const found = await api.pictures({ users: ids('users/'), rooms: ids('rooms/') });
      return (['users', 'rooms'] as const).flatMap((kind) => found[kind].map(({ id, url }): [string, string] => [`${kind}/${id}`, url]));
    },
  });
}
