// Who is in the room. Of thousands only those in sight are in the page, and only their presence is watched.

import type { MemberEntry } from '@hubbub/sdk';
import { useVirtualizer } from '@tanstack/react-virtual';
import { useEffect, useRef, useState } from 'react';
import { Avatar } from '../components/Avatar';
import { PersonName } from '../components/PersonName';
import { Badge, Pending, SearchField } from '../components/List';
import { Menu } from '../components/Menu';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { isAway } from '../model/members';
import { personName } from '../model/names';
import { showProfile } from '../model/profileCard';
import { useApp } from '../model/state';
import { ProfileLine, useMemberActions } from '../rooms/memberActions';
import { t } from '../words/features/people';
import { useMemberList } from './useMemberList';
import type { View } from './useRoom';
import { say } from '../words';

const ROW_PX = 44;
const UNSEARCHED_MAX = 10;

export function Members({ view }: { view: View }) {
  const { state } = view.room;
  const [query, setQuery] = useState('');
  const source = useMemberList(state, query, useApp((app) => app.here));
  const { data, more } = source;
  return (
    <>
      {(state.members > UNSEARCHED_MAX || query) && <div className="mb-2 flex"><SearchField label={say('workspace.searchMembers')} value={query} onChange={setQuery} /></div>}
      {data && <MemberList view={view} members={data} total={more ? state.members : data.length} onEnd={more} />}
      {(!data || source.error !== undefined) && <Pending source={source} />}
      {data?.length === 0 && <p className="px-4 py-10 text-center text-sm wrap-anywhere text-ink-2">{say('people.unmatched', { query })}</p>}
    </>
  );
}

export function MemberList({ view, members, total = members.length, onEnd }: { view: View; members: readonly MemberEntry[]; total?: number; onEnd?: () => void }) {
  const here = useApp((state) => state.here);
  const people = useApp((state) => state.people);
  const [dialog, actionsFor] = useMemberActions(view.room.state);
  const list = useRef<HTMLUListElement>(null);
  const rows = useVirtualizer({ count: members.length, getScrollElement: () => list.current?.parentElement ?? null, estimateSize: () => ROW_PX, getItemKey: (index) => members[index]?.user ?? index, overscan: 8, useFlushSync: false });
  const atEnd = rows.getVirtualItems().at(-1)?.index === members.length - 1;
  useEffect(() => { if (atEnd) onEnd?.(); }, [atEnd, onEnd]);
  return (
    <>
      <ul ref={list} className="relative" style={{ height: rows.getTotalSize() }}>
        {rows.getVirtualItems().map((item) => {
          const member = members[item.index];
          if (!member) return null;
          const { user, role } = member;
          return (
            <li key={user} aria-setsize={total} aria-posinset={item.index + 1} className="absolute inset-x-0 top-0" style={{ transform: `translateY(${item.start}px)` }}>
              <Menu items={[{ label: t('view'), icon: 'info', onSelect: () => showProfile(user, document.activeElement ?? document.body) }, ...actionsFor(member, personName(people, user))]} header={<><p className="truncate font-semibold"><PersonName id={user} /></p><p className="text-sm wrap-anywhere text-ink-2"><ProfileLine user={user} /></p></>}>
                <button type="button" className={`menu-item h-11 ${isAway(here, user) ? 'text-ink-2' : ''}`}>
                  <ProfileTrigger user={user} picture nested><Avatar id={user} size={32} dot ring="ring-panel" /></ProfileTrigger>
                  <span className="min-w-0 flex-1">
                    <span className="block truncate font-medium"><PersonName id={user} /></span>
                    <span dir="auto" className="block truncate text-xs text-ink-2">{people[user]?.disabled ? say('profile.disabled') : people[user]?.status_text}</span>
                  </span>
                  {role !== 'member' && view.room.state.kind !== 'direct' && <Badge>{say(`role.${role}`)}</Badge>}
                </button>
              </Menu>
            </li>
          );
        })}
      </ul>
      {dialog}
    </>
  );
}
