// A signed-in viewer's block list.

import { useEffect, useMemo, useState } from 'react';
import type { UserId } from '../types';
import type { RoomViewer } from '../viewer/viewer';
import { NOBODY, withBlock, type Blocks } from './blocks';

/** Loads the list once per user, because a whole audience reconnects at once when a node fails. */
export function useLiveBlocks(viewer: RoomViewer, me: UserId | null, isLive: boolean): Blocks {
  const [list, setList] = useState<{ owner: UserId | null; users: readonly UserId[] }>();
  const known = list?.owner === me ? list.users : undefined;
  const isMissing = isLive && me !== null && !known;
  useEffect(() => {
    if (!isMissing) return undefined;
    let isCurrent = true;
    // After a failure, the next connection tries again.
    viewer.blockedUsers().then(
      (users) => isCurrent && setList({ owner: me, users }),
      () => undefined,
    );
    return () => {
      isCurrent = false;
    };
  }, [viewer, me, isMissing]);
  return useMemo(
    (): Blocks => ({
      users: known ?? NOBODY,
      async set(user, on) {
        await (on ? viewer.block(user) : viewer.unblock(user));
        const loaded = known ?? (await viewer.blockedUsers());
        setList((latest) => ({ owner: me, users: withBlock(latest?.owner === me ? latest.users : loaded, user, on) }));
      },
    }),
    [viewer, me, known],
  );
}
