// The unsent text of a live chat. A viewer's outbox is only in memory, and the server stores no drafts for it.

import { useEffect, useMemo } from 'react';
import { Drafts } from '../browser/drafts';
import { UserStorage } from '../browser/user-storage';
import type { UserId } from '../types';
import type { RoomViewer } from '../viewer/viewer';
import { PendingPosts } from './pending-posts';

interface LiveDrafts {
  drafts: Drafts;
  pending: PendingPosts;
}

/** Each user gets new drafts, so that a late refusal cannot return text to the next user. */
export function useLiveDrafts(viewer: RoomViewer, me: UserId | null, key: string, persist: boolean, isLive: boolean): LiveDrafts {
  const { server } = viewer;
  const { user, storage } = useMemo(() => ({ user: me, storage: new UserStorage(undefined, server) }), [server, me]);
  const drafts = useMemo(() => new Drafts(storage), [storage]);
  const pending = useMemo(() => new PendingPosts(viewer, storage, drafts, key), [viewer, storage, drafts, key]);
  useEffect(() => {
    if (user && persist) storage.open(user);
    drafts.resume();
    return storage.watch();
  }, [user, persist, storage, drafts]);
  useEffect(() => {
    if (isLive && user && user === viewer.me) void pending.resend();
  }, [isLive, user, viewer, pending]);
  return { drafts, pending };
}
