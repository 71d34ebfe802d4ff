// Who has reacted to a message, by emoji. A list that the totals do not hold in full is fetched page by page.

import { standing, type Event, type Reaction, type UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Pending } from '../components/List';
import { marksWith } from '../model/overlay';
import { useEngine } from '../model/use';
import { usePages } from '../model/usePages';
import { wrapped } from '../shell/registry';
import { numberOf, say } from '../words';
import { t } from '../words/features/audience';
import { PeopleList } from './PeopleList';
import type { View } from './useRoom';

const PAGE_SIZE = 50;

export default function Reactors({ view, event }: { view: View; event: Event }): ReactNode {
  const reactions = standing(marksWith(view.room, view.marks, event.seq));
  const [chosen, setChosen] = useState<string>();
  const current = reactions.find(({ emoji }) => emoji === chosen) ?? reactions[0];
  if (!current) return <p className="p-2 text-sm text-ink-2">{t('reactions.nobody')}</p>;
  return (
    <>
      <div className="flex max-h-28 flex-wrap gap-1 overflow-y-auto border-b border-line p-1.5 pb-2">
        {reactions.map(({ emoji, count }) => (
          <button
            key={emoji}
            type="button"
            aria-pressed={emoji === current.emoji}
            className="flex h-8 max-w-full items-center gap-1.5 rounded-full px-2.5 text-ink-2 hover:bg-hover aria-pressed:bg-accent-soft aria-pressed:text-accent-text pointer-coarse:h-11"
            onClick={() => setChosen(emoji)}
          >
            <span className="truncate">{wrapped('emojiText', { children: emoji })}</span>
            <span className="text-xs font-semibold tabular-nums">{numberOf(count)}</span>
          </button>
        ))}
      </div>
      <div key={current.emoji} className="max-h-72 space-y-1 overflow-y-auto p-1.5" tabIndex={0}>
        {current.users.length === current.count ? <PeopleList users={current.users} /> : <FetchedList event={event} reaction={current} />}
      </div>
    </>
  );
}

function FetchedList({ event: { room, seq }, reaction: { emoji } }: { event: Event; reaction: Reaction }): ReactNode {
  const { client } = useEngine();
  const pages = usePages('', (cursor) => client.rest.reactions(room, seq, { emoji, cursor, limit: PAGE_SIZE }), {
    shows: ({ reactions }) => reactions,
  });
  const users = new Set<UserId>(pages.data?.flatMap(({ reactions }) => reactions.map(({ user }) => user)));
  return (
    <>
      <PeopleList users={[...users]} />
      {(!pages.data || pages.error !== undefined) && <Pending source={pages} />}
      {pages.more && (
        <button type="button" className="btn btn-quiet w-full" onClick={pages.more}>
          {say('form.showMore')}
        </button>
      )}
    </>
  );
}
