// Keeps unread conversations in view when the sidebar is too long to show all of its rows.

import type { Room } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { numberOf, say } from '../words';

/** Later rooms move up as these are read. */
const ROWS_MAX = 50;

interface Props {
  rooms: readonly Room[];
  /** The sidebar's scrolling list. */
  scroller: HTMLElement | null;
  row: (room: Room) => ReactNode;
}

function useOverflows(scroller: HTMLElement | null): boolean {
  const [overflows, setOverflows] = useState(false);
  useEffect(() => {
    if (!scroller) return undefined;
    const sizes = new ResizeObserver(() => setOverflows(scroller.scrollHeight > scroller.clientHeight));
    const observe = (): void => {
      sizes.disconnect();
      for (const element of [scroller, ...scroller.children]) sizes.observe(element);
    };
    const children = new MutationObserver(observe);
    children.observe(scroller, { childList: true });
    observe();
    return () => {
      sizes.disconnect();
      children.disconnect();
    };
  }, [scroller]);
  return overflows;
}

/** It goes below the list, so that no row moves under the pointer when a message arrives. */
export default function UnreadRooms({ rooms, scroller, row }: Props): ReactNode {
  const overflows = useOverflows(scroller);
  if (!overflows || rooms.length === 0) return null;
  return (
    <section aria-label={say('rooms.unreadList')} className="flex max-h-[30%] shrink-0 flex-col border-t border-line">
      <h2 className="flex min-h-8 shrink-0 items-center justify-between px-4 text-xs font-semibold tracking-wide text-ink-3">
        <span>{say('rooms.unreadList')}</span>
        <span className="tabular-nums">{numberOf(rooms.length)}</span>
      </h2>
      <ul className="min-h-0 overflow-y-auto px-2 pb-1">
        {rooms.slice(0, ROWS_MAX).map((room) => (
          <li key={room.state.room} className="relative">
            {row(room)}
          </li>
        ))}
      </ul>
    </section>
  );
}
