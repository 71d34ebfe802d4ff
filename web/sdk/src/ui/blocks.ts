// The users whom the signed-in user has blocked.

import type { UserId } from '../types';

export interface Blocks {
  users: readonly UserId[];
  set: (user: UserId, on: boolean) => Promise<void>;
}

export const NOBODY: readonly UserId[] = [];

export function withBlock(users: readonly UserId[], user: UserId, on: boolean): readonly UserId[] {
  const others = users.filter((each) => each !== user);
  return on ? [...others, user] : others;
}
