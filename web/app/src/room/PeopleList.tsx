// The people in a panel beside a message, each of whom opens their profile.

import type { UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { ProfileTrigger } from '../components/ProfileTrigger';

export function PeopleList({ users }: { users: readonly UserId[] }): ReactNode {
  return (
    <ul>
      {users.map((user) => (
        <li key={user} className="flex min-h-9 items-center gap-2 px-1 text-sm">
          <ProfileTrigger user={user} picture>
            <Avatar id={user} size={24} />
          </ProfileTrigger>
          <ProfileTrigger user={user} />
        </li>
      ))}
    </ul>
  );
}
