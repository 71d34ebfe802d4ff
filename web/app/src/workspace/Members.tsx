// A workspace's members, with search and role management.

import type { RoomState } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { Badge, List, Pending, Row, SearchField } from '../components/List';
import { RowMenu } from '../components/Menu';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { personName } from '../model/names';
import { canAddMembers } from '../model/permissions';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { useMemberList } from '../room/useMemberList';
import type { Open } from '../rooms/dialogs';
import { ProfileLine, useMemberActions } from '../rooms/memberActions';
import { say } from '../words';

const NO_PRESENCE = {};

export function Members({ workspace, onOpen }: { workspace: RoomState; onOpen: (open: Open) => void }): ReactNode {
  const [query, setQuery] = useState('');
  const connected = useApp((state) => state.connection === 'open');
  const { members } = useEngine();
  useEffect(() => {
    // Events may have been missed while offline. The list reports a failure if it has nothing to show.
    if (connected) members.load(workspace.room).catch(() => undefined);
  }, [members, workspace.room, connected]);
  return (
    <>
      <div className="flex flex-wrap gap-2">
        <SearchField label={say('workspace.searchMembers')} value={query} onChange={setQuery} />
        {canAddMembers(workspace) && (
          <button type="button" className="btn btn-accent" onClick={() => onOpen({ what: 'invite', room: workspace.room })}>
            <Icon name="plus" size={18} />
            {say('invite.people')}
          </button>
        )}
      </div>
      <h2 className="text-sm font-medium text-ink-2">{say('header.members', { count: workspace.members })}</h2>
      <MemberList workspace={workspace} query={query} />
    </>
  );
}

function MemberList({ workspace, query }: { workspace: RoomState; query: string }): ReactNode {
  const people = useApp((state) => state.people);
  const me = useApp((state) => state.me);
  const members = useMemberList(workspace, query, NO_PRESENCE);
  const [dialog, actionsFor] = useMemberActions(workspace);
  return (
    <>
      <List source={members} items={members.data ?? []} empty={say('people.unmatched', { query })} onMore={members.more}>
        {(member) => {
          const name = personName(people, member.user);
          return (
            <Row
              key={member.user}
              icon={
                <ProfileTrigger user={member.user} picture>
                  <Avatar id={member.user} />
                </ProfileTrigger>
              }
              title={<ProfileTrigger user={member.user}>{member.user === me ? say('names.self', { name }) : name}</ProfileTrigger>}
              badges={member.role !== 'member' && <Badge>{say(`role.${member.role}`)}</Badge>}
              detail={<ProfileLine user={member.user} />}
            >
              <RowMenu name={name} items={actionsFor(member, name)} />
            </Row>
          );
        }}
      </List>
      {members.data && members.error !== undefined && <Pending source={members} />}
      {dialog}
    </>
  );
}
