// The members of a room who are online, loaded a page at a time.

import { AudienceApi, type MemberEntry } from '@hubbub/sdk';
import { type ReactNode } from 'react';
import { Pending } from '../components/List';
import { useApi } from '../model/api';
import { filledPage } from '../model/filledPage';
import { listed } from '../model/members';
import { isLarge } from '../model/receipts';
import { setApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { usePages } from '../model/usePages';
import { useRoles } from '../model/useRoles';
import { say, spoken } from '../words';
import { t } from '../words/features/audience';
import { MemberList } from './Members';
import type { View } from './useRoom';

export function OnlineMembers({ view }: { view: View }): ReactNode {
  const { people } = useEngine();
  const api = useApi(AudienceApi);
  const { room } = view.room.state;
  // A large room's count changes all the time, so its list is not fetched again at each change.
  const revision = useApp((state) => (isLarge(view.room.state) ? 0 : (state.online[room] ?? 0)));
  const pages = usePages(
    room,
    (from) =>
      filledPage(async (after) => {
        const { users, cursor } = await api.online(room, after);
        const items = users.map(({ user }) => user);
        people.want(items);
        setApp(({ here }) => ({ here: { ...here, ...Object.fromEntries(users.map(({ user, ...status }) => [user, status])) } }));
        return { items, cursor };
      }, from),
    { version: revision, shows: ({ items }) => items.map((user) => ({ room, user })) },
  );
  const users = pages.data?.flatMap(({ items }) => items);
  const roleOf = useRoles(room, users ?? []);
  const here = useApp((state) => state.here);
  const profiles = useApp((state) => state.people);
  const entries = users?.map((user): MemberEntry => ({ user, role: roleOf(user) ?? 'member' }));
  const members = entries && listed(entries, here, profiles, new Intl.Collator(spoken().locale, { numeric: true }));
  return (
    <>
      {members && <MemberList view={view} members={members} />}
      {(!members || pages.error !== undefined) && <Pending source={pages} />}
      {members?.length === 0 && !pages.more && <p className="px-4 py-10 text-center text-sm text-ink-2">{t('online.nobody')}</p>}
      {pages.more && (
        <button type="button" className="btn btn-quiet mt-2 w-full" onClick={pages.more}>
          {say('form.showMore')}
        </button>
      )}
    </>
  );
}

export function MemberFilter({ online, onChange }: { online: boolean; onChange: (online: boolean) => void }): ReactNode {
  return (
    <div className="flex shrink-0 gap-2 border-b border-line px-2">
      <button type="button" className="tab" aria-current={!online || undefined} onClick={() => onChange(false)}>
        {t('online.all')}
      </button>
      <button type="button" className="tab" aria-current={online || undefined} onClick={() => onChange(true)}>
        {t('online')}
      </button>
    </div>
  );
}
