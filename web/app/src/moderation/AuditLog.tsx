// A scope's audit log, with its filters.

import { ModerationApi, type AuditEntries, type ModerationScope } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { List, SearchField } from '../components/List';
import { useApi } from '../model/api';
import { visibleChannels } from '../model/channels';
import type { Engine } from '../model/engine';
import { workspaces } from '../model/names';
import { canBrowse } from '../model/permissions';
import { searchKey } from '../model/fold';
import { useDebounced } from '../model/search';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { usePages } from '../model/usePages';
import { t } from '../words/features/audit';
import { t as adminText } from '../words/features/moderation-admin';
import { AuditRow, type Names } from './AuditRow';

/** The server matches these against part of an action's name. */
const KINDS = ['', 'member', 'invit', 'sanction', 'report', 'rule', 'delete'] as const;
const SERVER_KINDS = [...KINDS, 'user', 'key', 'hook', 'cli.'] as const;
const ALTERNATIVES: Readonly<Record<string, string>> = {
  member: 'member,assignOwner,transferRoom,recoverRoom',
  delete: 'delete,erase,purge',
  user: 'user,password,totp,oidc',
};

export function AuditLog({ scope }: { scope: ModerationScope }): ReactNode {
  const engine = useEngine();
  const api = useApi(ModerationApi);
  const [query, setQuery] = useState('');
  const [action, setAction] = useState('');
  const filter = useDebounced(query.trim());
  const log = usePages(`${scope} ${action} ${filter}`, async (cursor): Promise<AuditEntries & { name?: string }> => {
    const [involving, name] = (filter && (await resolve(engine, filter, scope))) || [];
    return filter && !involving
      ? { entries: [] }
      : { ...(await api.auditLog(scope, { action: ALTERNATIVES[action] ?? action, involving, cursor })), name };
  });
  const pages = log.data ?? [];
  const names: Names = new Map(pages.flatMap((page) => Object.entries(page.names ?? {})));
  return (
    <>
      <div className="grid gap-2 sm:grid-cols-[1fr_auto]">
        <SearchField label={t('filter')} value={query} onChange={setQuery} />
        <select className="field" aria-label={t('kind')} value={action} onChange={(event) => setAction(event.target.value)}>
          {(scope === 'server' ? SERVER_KINDS : KINDS).map((kind) => (
            <option key={kind} value={kind}>
              {t(`kind.${kind}`)}
            </option>
          ))}
        </select>
      </div>
      {pages[0]?.name && (
        <p role="status" className="text-sm text-ink-2">
          {t('involving', { name: pages[0].name })}
        </p>
      )}
      <List source={log} items={pages.flatMap((page) => page.entries)} empty={adminText('audit.empty')} onMore={log.more}>
        {(entry) => <AuditRow key={entry.id} entry={entry} names={names} />}
      </List>
    </>
  );
}

/** The best match for an id, a `#channel` or a user's name. */
async function resolve({ people, client }: Engine, text: string, scope: ModerationScope): Promise<[id: string, name?: string] | undefined> {
  if (/^[\da-f-]{36}$/i.test(text)) return [text];
  if (text.startsWith('#')) {
    const own = workspaces(getApp().rooms).filter(({ state }) => canBrowse(state) && [state.room, 'server'].includes(scope));
    return (await Promise.all(own.map(({ state }) => visibleChannels(client, state.room))))
      .flat()
      .map(({ room, settings }): [string, string] => [room, `#${settings.name}`])
      .filter(([, name]) => searchKey(name).startsWith(searchKey(text)))
      .sort(([, a], [, b]) => a.length - b.length)[0];
  }
  const typed = text.replace(/^@/, '');
  const found = typed ? await people.search(typed) : [];
  const user = found.find(({ name }) => name === typed.toLowerCase()) ?? found[0];
  return user && [user.id, `${user.display} (@${user.name})`];
}
