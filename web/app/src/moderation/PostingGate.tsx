// Explains a room's posting limits, and replaces the composer where the user cannot post.

import type { PostingStatus, RoomState } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { onSignal } from '../model/liveQuery';
import { useClosedRoom, useDenials, useIsBlocked } from '../model/moderation';
import { useEngine, useIsDisabled } from '../model/use';
import { useLive } from '../model/useLive';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';

const PostingNotice = lazy(() => import('./PostingNotice'));

export function PostingGate({ room, children }: { room: RoomState; children: ReactNode }): ReactNode {
  const { auth } = useEngine().client;
  const load = (): Promise<PostingStatus> => auth.ask(`/v1/rooms/${room.room}/posting`);
  const { data } = useLive(room.room, load, { on: onSignal('posting'), version: room.role });
  const [expired, setExpired] = useState<PostingStatus>();
  const status = data && data === expired ? { ...data, sanction: undefined } : (data ?? null);
  const blocked = useIsBlocked(room.peer);
  const isPeerDisabled = useIsDisabled(room.peer);
  const limits = status?.exempt ? undefined : status?.limits;
  const denied = status?.denied;
  const closed = Boolean(blocked || isPeerDisabled || status?.sanction || limits?.announcement_only || denied?.includes('post'));
  useEffect(() => useDenials.setState({ room: room.room, denied }), [denied, room.room]);
  useEffect(() => useClosedRoom.setState({ room: closed ? room.room : undefined }), [closed, room.room]);
  return (
    <>
      {Boolean(closed || limits?.slow_mode_seconds) && (
        <Boundary>
          <PostingNotice
            status={status}
            blocked={blocked ? room.peer : undefined}
            isPeerDisabled={isPeerDisabled}
            onExpired={() => setExpired(data)}
          />
        </Boundary>
      )}
      {!closed && children}
    </>
  );
}
