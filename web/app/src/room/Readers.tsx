// Who has read or received a message. Receipts for other users' messages are not pushed, so the list is fetched when it opens.

import type { Event, ReceiptEntry, Room, UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Pending } from '../components/List';
import { filledPage } from '../model/filledPage';
import { isJoinMarker, isLarge } from '../model/receipts';
import { useApp } from '../model/state';
import { useThreadReceipts } from '../model/threadReceipts';
import { threadOnlyRoot, threadReaders, useThreads } from '../model/threads';
import { useEngine } from '../model/use';
import { usePages } from '../model/usePages';
import { countOf, numberOf, say } from '../words';
import { t } from '../words/features/audience';
import { PeopleList } from './PeopleList';

export default function Readers({ room, event }: { room: Room; event: Event }): ReactNode {
  const { client } = useEngine();
  const me = useApp((state) => state.me);
  const large = isLarge(room.state);
  const reached = ({ user, seq, delivered }: ReceiptEntry): boolean =>
    user !== event.user && user !== me && Math.max(seq, delivered) >= event.seq && !(event.seq < seq && isJoinMarker(room.log, user, seq));
  const pages = usePages('', (from) =>
    filledPage(async (after) => {
      const { receipts, cursor } = await client.rest.receipts(event.room, after);
      if (!large) client.rooms.setReceipts(event.room, receipts);
      return { items: receipts.filter(reached), cursor };
    }, from),
  );
  // A small room's list comes from the store, where it stays current and is available offline.
  const entries = large
    ? (pages.data?.flatMap(({ items }) => items) ?? [])
    : Array.from(room.receipts, ([user, receipt]) => ({ user, ...receipt })).filter(reached);
  useThreadReceipts(event.room, threadOnlyRoot(event));
  const inThread = threadReaders(useThreads().receipts, event)?.filter(({ user }) => user !== event.user);
  const read = (inThread ?? entries.filter(({ seq }) => seq >= event.seq)).map(({ user }) => user);
  const delivered = entries.filter(({ user }) => !read.includes(user)).map(({ user }) => user);
  const complete = !large || !pages.data?.at(-1)?.cursor;
  const total = (listed: number, counted = 0): string =>
    complete ? numberOf(listed) : counted > listed ? numberOf(counted) : countOf(listed + 1, listed);
  const counts = room.readCounts.get(event.seq);
  return (
    <div className="max-h-80 space-y-1 overflow-y-auto p-1.5" tabIndex={0}>
      {read.length > 0 && (
        <People title={t('receipts.read', { people: inThread ? numberOf(read.length) : total(read.length, counts?.read) })} users={read} />
      )}
      {delivered.length > 0 && (
        <People
          title={t('receipts.delivered', {
            people: total(delivered.length, counts && counts.delivered - (inThread?.length ?? counts.read)),
          })}
          users={delivered}
        />
      )}
      {pages.data && complete && read.length + delivered.length === 0 && <p className="p-1 text-sm text-ink-2">{t('receipts.nobody')}</p>}
      {((!pages.data && entries.length === 0) || (large && pages.error !== undefined)) && <Pending source={pages} />}
      {large && pages.more && (
        <button type="button" className="btn btn-quiet w-full" onClick={pages.more}>
          {say('form.showMore')}
        </button>
      )}
    </div>
  );
}

function People({ title, users }: { title: string; users: UserId[] }): ReactNode {
  return (
    <section>
      <h3 className="px-1 py-1 text-xs font-semibold text-ink-3">{title}</h3>
      <PeopleList users={users} />
    </section>
  );
}
