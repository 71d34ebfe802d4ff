// Asks the server about the members that a screen shows.

import type { Role, RoomId, UserId } from '@hubbub/sdk';
import { useEffect, useMemo } from 'react';
import { roleAmong } from './membership';
import { useApp } from './state';
import { useEngine } from './use';

/** Looks up those of `users` whose membership is unknown. The result is like `roleIn`. */
export function useRoles(room: RoomId | undefined, users: readonly UserId[]): (user: UserId) => Role | null | undefined {
  const engine = useEngine();
  const isUsed = room !== undefined && users.length > 0;
  const members = useApp((state) => (isUsed ? state.members[room] : undefined));
  const absent = useApp((state) => (isUsed ? state.nonMembers[room] : undefined));
  const connected = useApp((state) => isUsed && state.connection === 'open');
  const roleOf = useMemo(() => (user: UserId) => roleAmong(members, absent, user), [members, absent]);
  const unknown = users.filter((user) => roleOf(user) === undefined).join();
  useEffect(() => {
    // After a failure the roles stay unknown until the next connection.
    if (room && unknown && connected) engine.members.lookUp(room, unknown.split(',')).catch(() => undefined);
  }, [engine, room, unknown, connected]);
  return roleOf;
}
