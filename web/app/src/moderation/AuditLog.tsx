// A scope's audit log. Actions and targets keep their API names, so that they match the documentation and the filter.

import { ModerationApi, type AuditActor, type AuditEntry, type ModerationScope } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Badge, List, SearchField } from '../components/List';
import { PersonName } from '../components/PersonName';
import { useApi } from '../model/api';
import { useDebounced } from '../model/search';
import { exactOf } from '../model/times';
import { t } from '../words/features/moderation-admin';
import { RoomLabel, shortIds } from './RoomLabel';
import { usePages } from './usePages';

const isId = (text: string): boolean => /^[\da-f-]{36}$/i.test(text);

export function AuditLog({ scope }: { scope: ModerationScope }): ReactNode {
  const api = useApi(ModerationApi);
  const [query, setQuery] = useState('');
  const filter = useDebounced(query.trim());
  const { first, pages, more } = usePages(`${scope} ${filter}`, (cursor) =>
    api.auditLog(scope, isId(filter) ? { involving: filter, cursor } : { action: filter.replaceAll(' ', ''), cursor }),
  );
  return (
    <>
      <SearchField label={t('audit.filter')} value={query} onChange={setQuery} />
      <List source={first} items={pages.flatMap((page) => page.entries)} empty={t('audit.empty')} onMore={more}>
        {(entry) => <Entry key={entry.id} entry={entry} />}
      </List>
    </>
  );
}

function Entry({ entry: { at, actor, action, targets, status = 0 } }: { entry: AuditEntry }): ReactNode {
  return (
    <li className="px-3 py-2 text-sm wrap-anywhere">
      <div className="flex flex-wrap items-baseline gap-x-2">
        <b className="font-semibold">
          <Actor actor={actor} />
        </b>
        <code className="text-accent-text">{action}</code>
        {status >= 500 && <Badge warning>{t('audit.unknown')}</Badge>}
        <time dateTime={new Date(at).toISOString()} className="ms-auto text-xs text-ink-2">
          {exactOf(at)}
        </time>
      </div>
      <p className="line-clamp-3 text-ink-2">
        {Object.entries(targets).map(([name, value], index) => (
          <span key={name} title={value}>
            {index > 0 && ' · '}
            <bdi>
              {name}: <Target name={name} value={value} />
            </bdi>
          </span>
        ))}
      </p>
    </li>
  );
}

function Actor({ actor }: { actor: AuditActor }): ReactNode {
  if (typeof actor === 'string') return t(`actor.${actor}`);
  return 'user' in actor ? (
    <span title={actor.user}>
      <PersonName id={actor.user} />
    </span>
  ) : (
    t('actor.key', { id: shortIds(actor.api_key) })
  );
}

function Target({ name, value }: { name: string; value: string }): ReactNode {
  if (name === 'user' && isId(value)) return <PersonName id={value} />;
  return name === 'room' || name === 'scope' ? <RoomLabel room={value} /> : shortIds(value);
}
