// Connects the parts of a message to a member's client.

import { useMemo, type ReactNode } from 'react';
import { PageState } from '../browser/page-state';
import type { Client } from '../client';
import { FileCache } from '../file-cache';
import { FilesApi } from '../files';
import { useConnection } from '../react/connection';
import type { MessageActions } from '../react/messages';
import { useDisplayName } from '../react/profiles';
import { storeOf, useClient } from '../react/provider';
import type { CreateReport, RoomId, UserId } from '../types';
import { Buttons } from './buttons';
import { useMemberBlocks } from './member-blocks';
import type { Rights } from './rights';
import type { RoomView } from './room';

export class ClientFiles {
  readonly api: FilesApi;
  readonly cache: FileCache;

  constructor(client: Client) {
    this.api = new FilesApi(client.auth);
    this.cache = new FileCache(this.api);
  }
}

function WithName({ user, children }: { user: UserId; children: (name: string) => ReactNode }): ReactNode {
  return children(useDisplayName(user));
}

export function useMemberView(room: RoomId, rights: Rights, actions: MessageActions, onDelete: (request: Promise<void>) => void): RoomView {
  const { react, edit, remove, retry, discard, editUnsent } = actions;
  const client = useClient();
  const { user: me } = useConnection();
  const blocks = useMemberBlocks();
  const member = useMemo((): RoomView['member'] => {
    const { api, cache } = storeOf(client, ClientFiles);
    return {
      files: cache,
      url: (link) => api.url(link),
      Buttons: ({ message }) => <Buttons room={room} message={message} />,
      retry,
      discard,
      editUnsent,
      outboxFiles: storeOf(client, PageState).files,
    };
  }, [client, room, retry, discard, editUnsent]);
  return useMemo(
    (): RoomView => ({
      me,
      rights,
      blocks,
      drafts: storeOf(client, PageState).drafts,
      draftKey: room,
      WithName,
      react,
      edit,
      remove: async (seq) => onDelete(remove(seq)),
      // `ModerationApi` would add all of its methods to the bundle.
      report: (seq, category) => client.auth.ask('/v1/reports', { method: 'POST', body: { room, seq, category } satisfies CreateReport }),
      member,
    }),
    [client, room, me, rights, blocks, react, edit, remove, onDelete, member],
  );
}
