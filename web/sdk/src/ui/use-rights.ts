// A member's current rights in a room.

import { useEffect, useMemo, useState } from 'react';
import { useConnection } from '../react/connection';
import { useClient } from '../react/provider';
import { useRoom } from '../react/rooms';
import { withEffectiveRole } from '../roles';
import type { PostingStatus, RoomId } from '../types';
import { watchResource } from '../watch-resource';
import { useMemberBlocks } from './member-blocks';
import { memberRights, restrictionOf, without, type Restriction, type Rights } from './rights';
import { useSettings } from './root';

/** A longer delay would overflow the timer. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The calling component must be keyed by its room. */
export function useRights(id: RoomId): { rights: Rights; restriction?: Restriction } {
  const client = useClient();
  const { hide } = useSettings();
  const { state, user: me } = useConnection();
  const summary = useRoom(id);
  const workspace = useRoom(summary?.workspace ?? '');
  const [posting, setPosting] = useState<PostingStatus>();
  const { users } = useMemberBlocks();
  const role = state === 'open' ? summary?.role : undefined;
  const blocked = users.includes(summary?.peer ?? '');

  useEffect(() => role && watchResource<PostingStatus>(client, `/v1/rooms/${id}/posting`, 'posting', setPosting), [client, id, role]);
  // No signal announces the end of a timeout.
  useEffect(() => {
    const until = posting?.sanction?.until;
    if (!until) return undefined;
    const timer = setTimeout(() => setPosting({ ...posting, sanction: undefined }), Math.min(until - Date.now(), TIMER_MS_MAX));
    return () => clearTimeout(timer);
  }, [posting]);

  const stored = summary && client.rooms.all.get(id)?.state;
  const room = stored && withEffectiveRole(stored, workspace && client.rooms.all.get(workspace.id)?.state);
  const membership = room && me && state !== 'stopped' && { room, me, posting, blocked, encrypted: client.rooms.encrypted.has(id) };
  // The room's state changes with every message. Comparing by value keeps that from rendering every row.
  const serialised = JSON.stringify(membership ? without(memberRights(membership), hide) : {});
  const rights = useMemo(() => JSON.parse(serialised) as Rights, [serialised]);
  return { rights, restriction: membership ? restrictionOf(membership) : undefined };
}
