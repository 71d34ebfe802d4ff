// A thread's root and replies.

import { messageOf, type Event, type ThreadPage } from '@hubbub/sdk';
import { useEffect, useState, type KeyboardEvent, type ReactNode, type SyntheticEvent } from 'react';
import { Pending } from '../components/List';
import { marksWith } from '../model/overlay';
import { rowKey, timeOf } from '../model/rows';
import { useApp } from '../model/state';
import { dayOf } from '../model/times';
import type { Pages } from '../model/usePages';
import { useActions } from '../room/actions';
import { DayLine, NewLine } from '../room/lines';
import { MessageRow } from '../room/MessageRow';
import type { View } from '../room/useRoom';
import { Boundary } from '../shell/Boundary';
import { t } from '../words/features/search';
import { pendingReplies, type MergedThread } from './merge';
import type { ThreadReading } from './useThreadReading';
import { useThreadScroll } from './useThreadScroll';

const GROUP_MS = 5 * 60_000;

interface ThreadMessagesProps {
  view: View;
  root: number;
  thread: MergedThread;
  pages: Pages<ThreadPage>;
  reading: ThreadReading;
  focus: number | null;
}

const keyAt = (event: SyntheticEvent): string | undefined => (event.target as HTMLElement).closest<HTMLElement>('[data-key]')?.dataset.key;

export function ThreadMessages({ view, root, thread: { first, replies }, pages, reading, focus }: ThreadMessagesProps): ReactNode {
  const { room, kind } = view.room.state;
  const actions = useActions();
  const me = useApp((state) => state.me);
  const outbox = useApp((state) => state.outbox);
  const [selected, setSelected] = useState<string>();
  const pending = pendingReplies(outbox, room, root, me, replies);
  const all = [...replies, ...pending.map(({ event }) => event)];
  const opened = pages.data?.[0];
  const { firstNew } = reading;
  const { scroller, onScroll } = useThreadScroll({
    loaded: reading.isReady,
    target: focus ?? firstNew,
    firstNew,
    onSeen: reading.markRead,
    last: replies.at(-1)?.seq,
    sending: pending.at(-1)?.event.cmid,
  });
  const loadOlder = focus !== null && focus < (replies[0]?.seq ?? Infinity) ? pages.more : undefined;
  useEffect(() => loadOlder?.(), [loadOlder]);

  const onKey = (key: KeyboardEvent<HTMLElement>): void => {
    const rows = [...key.currentTarget.querySelectorAll<HTMLElement>('article')];
    const index = rows.indexOf(key.target as HTMLElement);
    if (index < 0 || !['ArrowUp', 'ArrowDown', 'Enter'].includes(key.key)) return;
    key.preventDefault();
    if (key.key !== 'Enter') return rows[index + (key.key === 'ArrowUp' ? -1 : 1)]?.focus();
    const event = [first, ...replies].find((each) => each && rowKey(each, me) === keyAt(key));
    if (event) actions.show('menu', event, rows[index]!.getBoundingClientRect());
  };
  const row = (event: Event, above?: Event): ReactNode => {
    const quoted = messageOf(event)?.reply ?? root;
    const grouped = above?.user === event.user && timeOf(event) - timeOf(above) < GROUP_MS && quoted === root && event.seq !== firstNew;
    return (
      <Boundary>
        <MessageRow
          event={event}
          marks={marksWith(view.room, view.marks, event.seq)}
          pending={pending.find((each) => each.event === event)?.entry ?? null}
          room={room}
          kind={kind}
          reply={quoted === root ? null : quoted}
          first={!grouped}
          mine={event.user === me}
          me={me}
          active={event === (all.at(-1) ?? first)}
          tools={selected === rowKey(event, me)}
          flash={event.seq === focus}
        />
      </Boundary>
    );
  };
  return (
    <div
      ref={scroller}
      className="min-h-0 flex-1 overflow-x-hidden overflow-y-auto"
      onScroll={onScroll}
      onKeyDown={onKey}
      onFocus={(event) => setSelected(keyAt(event))}
      onPointerOver={(event) => setSelected(keyAt(event))}
      onPointerLeave={() => setSelected(undefined)}
    >
      <div className="py-4">
        <div className="mb-2 border-b border-line pb-4">
          {first ? row(first) : opened && <p className="px-4 text-sm text-ink-3 italic">{t('rootDeleted')}</p>}
        </div>
        {pages.more && (
          <button type="button" className="btn w-full text-accent-text" onClick={pages.more}>
            {t('earlier')}
          </button>
        )}
        {all.map((event, index) => (
          <div key={rowKey(event, me)}>
            {dayOf(timeOf(event)) !== dayOf(timeOf(all[index - 1] ?? first ?? event)) && <DayLine at={timeOf(event)} />}
            {event.seq === firstNew && <NewLine />}
            {row(event, all[index - 1])}
          </div>
        ))}
        {opened && all.length === 0 && !pages.more && <p className="p-4 text-center text-sm text-ink-2">{t('noReplies')}</p>}
        {(pages.error !== undefined || (!opened && all.length === 0)) && (
          <div className="p-4">
            <Pending source={pages} />
          </div>
        )}
      </div>
    </div>
  );
}
