// All accounts on the server: search, administrator rights, disabling and password reset.

import { SecurityApi, type AdminUser, type UpdateUser } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Tile } from '../components/Avatar';
import { useConfirm } from '../components/Confirm';
import { Badge, List, Pending, Row, SearchField } from '../components/List';
import { RowMenu } from '../components/Menu';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi, useManagement } from '../model/api';
import { useDebounced } from '../model/search';
import { useApp } from '../model/state';
import { usePages } from '../model/usePages';
import { toastError } from '../rooms/useBusy';
import { useDeleteUser } from '../privacy/useDeleteUser';
import { say } from '../words';
import { t as searchText } from '../words/features/search';
import { t } from '../words/features/accounts';
import { t as identityText } from '../words/features/identity';
import { t as recoveryText } from '../words/features/recovery';
import { CredentialsDialog, DisableDialog, ResetDialog } from './Recovery';

export function Users(): ReactNode {
  const [query, setQuery] = useState('');
  const settled = useDebounced(query.trim());
  return (
    <>
      <SearchField label={t('users.search')} value={query} onChange={setQuery} />
      <Results key={settled} query={settled} />
    </>
  );
}

function Results({ query }: { query: string }): ReactNode {
  const api = useManagement();
  const pages = usePages(query, (cursor) => api.users({ q: query, cursor }), {
    shows: ({ users }) => users.map(({ id }) => ({ user: id })),
    // An administrator gets profile signals only from users who share a room.
    polls: true,
  });
  const users = pages.data?.flatMap((page) => page.users) ?? [];
  return (
    <>
      <List
        source={pages}
        items={users}
        empty={pages.more ? searchText('noneYet') : say('people.unmatched', { query })}
        onMore={pages.more}
      >
        {(user) => <UserRow key={user.id} user={user} onChanged={pages.reload} />}
      </List>
      {pages.data && pages.error !== undefined && <Pending source={pages} />}
    </>
  );
}

function UserRow({ user, onChanged }: { user: AdminUser; onChanged: () => void }): ReactNode {
  const api = useManagement();
  const security = useApi(SecurityApi);
  const [open, setOpen] = useState<'credentials' | 'reset' | 'disable' | null>(null);
  const close = (): void => setOpen(null);
  const [dialog, confirm] = useConfirm();
  const self = useApp((state) => state.me === user.id);
  const name = user.display || user.name;
  const deletion = useDeleteUser(user.id, name);
  const update = (changes: UpdateUser): Promise<void> => api.updateUser(user.id, changes).then(onChanged);
  const promote = (): void =>
    confirm({
      title: t('users.promoteTitle', { name }),
      text: t('users.promoteText'),
      action: t('users.promote'),
      onConfirm: () => update({ admin: true }),
    });
  const resetTotp = (): void =>
    confirm({
      title: identityText('reset.action'),
      text: identityText('reset.text', { name }),
      action: identityText('reset.action'),
      danger: true,
      onConfirm: () => security.resetTotp(user.id).then(onChanged),
    });
  const badges = (
    <>
      {user.admin && <Badge>{t('users.admin')}</Badge>}
      {user.disabled && <Badge warning>{t('users.disabled')}</Badge>}
      {user.has_totp && <Badge>{identityText('totp.badge')}</Badge>}
      {!user.has_password && <Badge>{t('users.noPassword')}</Badge>}
    </>
  );
  return (
    <Row
      icon={
        <ProfileTrigger user={user.id} picture>
          <Tile id={user.id} name={name} user />
        </ProfileTrigger>
      }
      title={self ? say('names.self', { name }) : name}
      badges={badges}
      detail={<bdi>@{user.name}</bdi>}
    >
      <RowMenu
        name={name}
        items={
          self
            ? []
            : [
                !user.disabled && { label: t('users.reset'), icon: 'lock', onSelect: () => setOpen('reset') },
                { label: recoveryText('credentials'), icon: 'link', onSelect: () => setOpen('credentials') },
                user.has_totp && { label: identityText('reset.action'), icon: 'lock', onSelect: resetTotp },
                user.admin
                  ? { label: t('users.demote'), icon: 'person', onSelect: () => void update({ admin: false }).catch(toastError) }
                  : { label: t('users.promote'), icon: 'shield', onSelect: promote },
                user.disabled
                  ? { label: t('users.enable'), icon: 'check', onSelect: () => void update({ disabled: false }).catch(toastError) }
                  : { label: t('users.disable'), icon: 'close', danger: true, onSelect: () => setOpen('disable') },
                { label: deletion.action, icon: 'trash', danger: true, onSelect: () => confirm(deletion) },
              ]
        }
      />
      {dialog}
      {open === 'credentials' && <CredentialsDialog user={user} onClose={close} />}
      {open === 'reset' && <ResetDialog user={user} onClose={close} />}
      {open === 'disable' && <DisableDialog user={user} onDisabled={onChanged} onClose={close} />}
    </Row>
  );
}
