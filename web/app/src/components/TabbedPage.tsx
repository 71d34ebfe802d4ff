// A full page with one linked tab per section, used by workspace settings and administration.

import { Fragment, type ReactNode } from 'react';
import { Link, Redirect } from 'wouter';
import { Boundary } from '../shell/Boundary';
import { say } from '../words';
import { t } from '../words/features/navigation';
import { Icon } from './Icon';
import './TabbedPage.css';

/** `top` has no heading. */
const GROUPS = ['top', 'workspace', 'people', 'safety', 'integrations', 'server'] as const;

export interface PageTab {
  group: (typeof GROUPS)[number];
  path: string;
  title: string;
  /** Shown above the content. */
  hint?: string;
  content: ReactNode;
}

const reveal = (link: HTMLElement | null): void => link?.scrollIntoView({ block: 'nearest', inline: 'center' });

/** Redirects to the first tab if `current` is not one of them. */
export function TabbedPage({
  title,
  base,
  tabs,
  current,
}: {
  title: string;
  base: string;
  tabs: readonly PageTab[];
  current: string | undefined;
}): ReactNode {
  const active = tabs.find(({ path }) => path === current);
  if (!active) return <Redirect replace to={tabs[0] ? `${base}/${tabs[0].path}` : '/'} />;
  return (
    <>
      <header className="flex h-14 shrink-0 items-center gap-2 ps-4 pe-2 md:ps-8">
        <h1 dir="auto" className="min-w-0 flex-1 truncate text-lg font-semibold tracking-tight">
          {title}
        </h1>
        <Link href="/" className="icon-btn" aria-label={say('header.back')}>
          <Icon name="close" />
        </Link>
      </header>
      <div className="tabbed-page">
        <nav aria-label={title}>
          {GROUPS.flatMap((group) =>
            tabs
              .filter((tab) => tab.group === group)
              .map((tab, index) => (
                <Fragment key={tab.path}>
                  {index === 0 && group !== 'top' && <span className="tab-group">{t(group)}</span>}
                  <Link
                    ref={tab === active ? reveal : undefined}
                    href={`${base}/${tab.path}`}
                    className="tab"
                    aria-current={tab === active ? 'page' : undefined}
                  >
                    {tab.title}
                  </Link>
                </Fragment>
              )),
          )}
        </nav>
        <div key={`${base}/${active.path}`} className="min-h-0 min-w-0 flex-1 overflow-y-auto p-4 md:px-8 md:py-6">
          <div className="max-w-3xl space-y-4">
            {active.hint && <p className="text-sm text-ink-2">{active.hint}</p>}
            <Boundary resetKey={active.path}>{active.content}</Boundary>
          </div>
        </div>
      </div>
    </>
  );
}
