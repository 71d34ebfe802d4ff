// Whether a room's settings offer the moderation dialog.

import { ModerationApi, type RoomState } from '@hubbub/sdk';
import { useIsOpen } from '../audience/useAccess';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';

/** A closed group cannot get new limits or sanctions, but those that it already has can be lifted. */
export function useHasModeration({ room, kind }: RoomState, manages: boolean): boolean {
  const api = useApi(ModerationApi);
  const open = useIsOpen(room);
  const isClosedGroup = manages && kind === 'group' && !open;
  const restricted = useLoad(`${room} ${isClosedGroup}`, async () => {
    if (!isClosedGroup) return false;
    const [{ limits }, sanctions] = await Promise.all([api.postingStatus(room), api.sanctions(room)]);
    return Boolean(limits.slow_mode_seconds || limits.announcement_only || sanctions.length);
  });
  return manages && (kind === 'channel' || open || restricted.data === true);
}
