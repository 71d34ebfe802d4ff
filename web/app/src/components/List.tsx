// The parts of a management list: search field, loading and error states, rows and badges.

import { useState, type ReactNode } from 'react';
import type { Loaded } from '../model/useLoad';
import { say } from '../words';
import { sentence } from '../words/errors';
import { ErrorText } from './Form';
import { Icon } from './Icon';

const PAGE_SIZE = 100;

export function SearchField({ label, value, onChange }: { label: string; value: string; onChange: (value: string) => void }): ReactNode {
  return (
    <div className="relative min-w-40 flex-1">
      <Icon name="search" size={16} className="pointer-events-none absolute start-3 top-3.5 text-ink-3" />
      <input
        data-first
        className="field ps-9"
        aria-label={label}
        placeholder={label}
        value={value}
        onChange={(event) => onChange(event.target.value)}
      />
    </div>
  );
}

/** A placeholder while `source` loads, or its error with a retry button. */
export function Pending({ source }: { source: Loaded<unknown> }): ReactNode {
  if (!source.error) return <div role="status" aria-label={say('loading')} className="pulse h-28 w-full rounded-xl bg-pressed" />;
  return (
    <div className="space-y-3">
      <ErrorText>{sentence(source.error)}</ErrorText>
      <button type="button" className="btn btn-quiet" onClick={source.reload}>
        {say('again')}
      </button>
    </div>
  );
}

interface ListProps<T> {
  source: Loaded<unknown>;
  items: readonly T[];
  empty: string;
  initialRows?: number;
  /** Set while the server has further pages. */
  onMore?: () => void;
  children: (item: T) => ReactNode;
}

/** Renders long lists a page at a time. */
export function List<T>({ source, items, empty, initialRows = 0, onMore, children }: ListProps<T>): ReactNode {
  const [limit, setLimit] = useState(Math.max(PAGE_SIZE, initialRows));
  if (source.data === undefined) return <Pending source={source} />;
  return (
    <>
      <ul className="divide-y divide-line rounded-xl border border-line bg-raised">
        {items.slice(0, limit).map(children)}
        {items.length === 0 && <li className="px-4 py-10 text-center text-sm text-ink-2">{empty}</li>}
      </ul>
      {(items.length > limit || onMore) && (
        <button
          type="button"
          className="btn btn-quiet w-full"
          onClick={() => {
            setLimit(limit + PAGE_SIZE);
            onMore?.();
          }}
        >
          {say('form.showMore')}
        </button>
      )}
    </>
  );
}

export function Row({
  icon,
  title,
  badges,
  detail,
  children,
}: {
  icon: ReactNode;
  title: ReactNode;
  badges?: ReactNode;
  detail?: ReactNode;
  children?: ReactNode;
}): ReactNode {
  return (
    <li className="flex min-h-15 items-center gap-3 px-3 py-2">
      {icon}
      <div className="min-w-0 flex-1">
        <div className="flex flex-wrap items-center gap-x-2">
          <span dir="auto" className="truncate font-medium">
            {title}
          </span>
          {badges}
        </div>
        {detail && <p className="text-sm wrap-anywhere text-ink-2">{detail}</p>}
      </div>
      {children}
    </li>
  );
}

export function Badge({ warning = false, children }: { warning?: boolean; children: ReactNode }): ReactNode {
  return (
    <span
      className={`shrink-0 rounded-full px-2 py-0.5 text-xs font-medium first-letter:uppercase ${warning ? 'bg-loud-soft text-loud' : 'bg-pressed text-ink-2'}`}
    >
      {children}
    </span>
  );
}
