// The unsent text of a live chat. A viewer has no outbox, and the server stores no drafts for it.

import { useEffect, useMemo } from 'react';
import { Drafts } from '../browser/drafts';
import { UserStorage } from '../browser/user-storage';
import type { OutgoingMessage, UserId } from '../types';

interface LiveDrafts {
  drafts: Drafts;
  /** The unconfirmed messages. They return to the draft when the page is left. */
  pending: Set<OutgoingMessage>;
}

/** Each user gets new drafts, so that a late refusal cannot return text to the next user. */
export function useLiveDrafts(me: UserId | null, key: string, persist: boolean): LiveDrafts {
  const { user, storage, pending } = useMemo(() => ({ user: me, storage: new UserStorage(), pending: new Set<OutgoingMessage>() }), [me]);
  const drafts = useMemo(() => new Drafts(storage), [storage]);
  useEffect(() => {
    if (user && persist) storage.open(user);
    drafts.resume();
    return storage.watch();
  }, [user, persist, storage, drafts]);
  useEffect(() => {
    const onHide = (): void => {
      const unsent = Array.from(pending, ({ text }) => text).join('\n');
      if (!unsent) return;
      drafts.restore(key, unsent);
      // A page that returns from the back/forward cache sends the messages itself.
      const onShow = (): unknown => drafts.get(key).startsWith(unsent) && drafts.set(key, drafts.get(key).slice(unsent.length + 1));
      addEventListener('pageshow', onShow, { once: true });
    };
    addEventListener('pagehide', onHide);
    return () => removeEventListener('pagehide', onHide);
  }, [drafts, key, pending]);
  return { drafts, pending };
}
