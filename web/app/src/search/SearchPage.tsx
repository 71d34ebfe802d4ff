// The search page. The query is in the URL, so Back returns from a message to its results.

import type { SearchType } from '@hubbub/sdk';
import { Fragment, useEffect, useEffectEvent, useState, type ReactNode } from 'react';
import { useSearchParams } from 'wouter';
import { Icon } from '../components/Icon';
import { encryptedRooms } from '../model/encryption';
import { useApp } from '../model/state';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { say } from '../words';
import { t } from '../words/features/search';
import { t as filterText } from '../words/features/search-filters';
import { DocumentMatches } from './DocumentMatches';
import { FilterChips } from './FilterChips';
import { Matches } from './Matches';
import { ResultPage } from './results';

type Tab = SearchType | 'documents';

const LocalSearch = lazy(() => import('../e2ee/LocalSearch'));
const LocalSearchLink = lazy(() => import('../e2ee/LocalSearchLink'));

const TYPES: Tab[] = ['all', 'messages', 'files', 'documents', 'users', 'rooms'];
const TYPING_PAUSE_MS = 300;
/** Keeps the request's URL within common proxy limits. */
const QUERY_LENGTH_MAX = 500;
const TIPS = [
  ['"release notes"', 'tipPhrase'],
  ['deploy*', 'tipPrefix'],
  ['release -beta', 'tipNot'],
  ['invoice OR receipt', 'tipOr'],
  ['from:me', 'tipFrom'],
  ['in:#general', 'tipIn'],
  ['has:file', 'tipHas'],
  ['after:2025-03-01', 'tipDate'],
] as const;

export function SearchPage(): ReactNode {
  const room = useSearchParams()[0].get('encrypted');
  return room === null ? <ServerSearch /> : <LocalSearch key={room} room={room} />;
}

function ServerSearch(): ReactNode {
  const hasEncrypted = useApp(() => encryptedRooms().length > 0);
  const [parameters, setParameters] = useSearchParams();
  const query = parameters.get('q') ?? '';
  const type = TYPES.find((each) => each === parameters.get('type')) ?? 'all';
  const sort = parameters.get('sort') === 'relevance' ? 'relevance' : undefined;
  /** The last word is a prefix until the query is submitted. */
  const typing = parameters.has('typing') || undefined;
  /** What is typed and not yet in the URL. */
  const [typed, setTyped] = useState<string | null>(null);
  const [submissions, setSubmissions] = useState(0);
  /** An empty value removes its parameter. */
  const show = (changes: Record<string, string>): void => {
    const next = { ...Object.fromEntries(parameters), ...(typed !== null && { q: typed, typing: '1' }), ...changes };
    setParameters(new URLSearchParams(Object.entries(next).filter(([, value]) => value)), { replace: true });
    setTyped(null);
  };
  const onPause = useEffectEvent(() => show({}));
  useEffect(() => {
    const timer = typed === null ? undefined : setTimeout(() => onPause(), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <ResultPage title={say('shortcut.search')}>
      <form
        role="search"
        className="relative"
        onSubmit={(event) => {
          event.preventDefault();
          show({ typing: '' });
          setSubmissions(submissions + 1);
        }}
      >
        <Icon name="search" size={16} className="pointer-events-none absolute start-3 top-3.5 text-ink-3" />
        <input
          type="search"
          autoFocus
          autoCapitalize="none"
          maxLength={QUERY_LENGTH_MAX}
          className="field ps-9"
          aria-label={t('field')}
          placeholder={t('field')}
          value={typed ?? query}
          onChange={(event) => setTyped(event.target.value)}
        />
      </form>
      <Boundary>{hasEncrypted && <LocalSearchLink />}</Boundary>
      <div className="grid grid-cols-3 gap-x-2 border-b border-line sm:flex sm:flex-wrap">
        {TYPES.map((each) => (
          <button
            key={each}
            type="button"
            className="tab"
            aria-current={each === type ? 'page' : undefined}
            onClick={() => show({ type: each })}
          >
            {each === 'documents' ? say(each) : t(each)}
          </button>
        ))}
      </div>
      {['all', 'messages', 'files'].includes(type) && (
        <div className="flex flex-wrap gap-1.5">
          <FilterChips query={typed ?? query} onChange={(q) => show({ q })} />
          <select
            className="ms-auto min-h-8 rounded-lg bg-transparent px-1 text-sm text-ink-2 hover:bg-hover pointer-coarse:min-h-11"
            aria-label={filterText('sort')}
            value={sort ?? ''}
            onChange={(event) => show({ sort: event.target.value })}
          >
            <option value="">{filterText('newest')}</option>
            <option value="relevance">{filterText('relevance')}</option>
          </select>
        </div>
      )}
      {query.trim() || type === 'files' ? (
        type === 'documents' ? (
          <DocumentMatches key={query} query={query} revision={submissions} />
        ) : (
          <Matches key={`${type} ${sort} ${query}`} query={query} options={{ type, sort, typing }} revision={submissions} />
        )
      ) : (
        <Tips />
      )}
    </ResultPage>
  );
}

function Tips(): ReactNode {
  return (
    <dl className="search-tips text-sm">
      {TIPS.map(([example, meaning]) => (
        <Fragment key={example}>
          <dt>
            <code dir="ltr">{example}</code>
          </dt>
          <dd className="text-ink-2">{t(meaning)}</dd>
        </Fragment>
      ))}
    </dl>
  );
}
