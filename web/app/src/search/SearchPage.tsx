// The search page. The query is in the URL, so Back returns from a message to its results.

import type { SearchType } from '@hubbub/sdk';
import { Fragment, lazy, Suspense, useEffect, useEffectEvent, useState, type ReactNode } from 'react';
import { useSearchParams } from 'wouter';
import { Icon } from '../components/Icon';
import { encryptedRooms } from '../model/encryption';
import { useApp } from '../model/state';
import { say } from '../words';
import { t } from '../words/features/search';
import { DocumentMatches } from './DocumentMatches';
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
  /** What is typed and not yet in the URL. */
  const [typed, setTyped] = useState<string | null>(null);
  const [submissions, setSubmissions] = useState(0);
  const show = (chosen: Tab): void => {
    setParameters({ q: typed ?? query, type: chosen }, { replace: true });
    setTyped(null);
  };
  const onPause = useEffectEvent(() => show(type));
  useEffect(() => {
    const timer = typed === null ? undefined : setTimeout(() => onPause(), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <ResultPage title={t('search')}>
      <form
        role="search"
        className="relative"
        onSubmit={(event) => {
          event.preventDefault();
          show(type);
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
      <Suspense>{hasEncrypted && <LocalSearchLink />}</Suspense>
      <div className="flex flex-wrap gap-x-2 border-b border-line">
        {TYPES.map((each) => (
          <button key={each} type="button" className="tab" aria-current={each === type ? 'page' : undefined} onClick={() => show(each)}>
            {each === 'documents' ? say(each) : t(each)}
          </button>
        ))}
      </div>
      {query.trim() || type === 'files' ? (
        type === 'documents' ? (
          <DocumentMatches key={query} query={query} revision={submissions} />
        ) : (
          <Matches key={`${type} ${query}`} query={query} type={type} revision={submissions} />
        )
      ) : (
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
      )}
    </ResultPage>
  );
}
