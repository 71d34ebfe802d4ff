// The scrolling list of messages. It is a reversed column, which stays at its end without measuring anything.

import { Fragment, useMemo, type KeyboardEvent, type ReactElement, type ReactNode, type RefObject } from 'react';
import { isCustomOnly } from '../events';
import type { MessageProps } from './message';
import { MessageRow } from './message-row';
import type { DisplayedMessage } from './room';
import { useSettings } from './root';

interface MessageLogProps {
  messages: readonly DisplayedMessage[];
  layout: MessageProps['layout'];
  /** Whether screen readers announce added messages. */
  announce: boolean;
  scroller: RefObject<HTMLDivElement | null>;
  onScroll: (atEnd: boolean) => void;
  /** The text of a list without rows. */
  empty: string | false;
  /** Shown above the messages. */
  children?: ReactNode;
}

/** How far the list may be scrolled and still count as at its end. */
const END_SLACK_PX = 24;
const GROUP_MS = 5 * 60_000;

const dayOf = ({ at }: DisplayedMessage): string => new Date(at).toDateString();

export function MessageLog({ messages, layout, announce, scroller, onScroll, empty, children }: MessageLogProps): ReactElement {
  const { labels, parts, day } = useSettings();
  const readable = useMemo(() => messages.filter((message) => !isCustomOnly(message)), [messages]);
  const bySeq = useMemo(() => new Map(readable.map((message) => [message.seq, message])), [readable]);
  const newest = readable.findLast(({ seq }) => seq !== null);
  const rows = (parts.CustomMessage ? messages : readable).map((message, index, listed) => {
    const previous = listed[index - 1];
    const startsDay = layout === 'bubble' && !message.streaming && (!previous || dayOf(previous) !== dayOf(message));
    const continues = !startsDay && previous?.user === message.user && !isCustomOnly(previous) && message.at - previous.at < GROUP_MS;
    const quoted = message.reply == null ? undefined : bySeq.get(message.reply);
    return (
      <Fragment key={message.key}>
        {startsDay && <div className="hubbub-day">{day.format(message.at)}</div>}
        <MessageRow message={message} quoted={quoted} layout={layout} continues={continues} isTabStop={message === newest} />
      </Fragment>
    );
  });
  return (
    <div
      className="hubbub-log"
      role="log"
      aria-label={labels.messages}
      aria-live={announce ? 'polite' : 'off'}
      tabIndex={0}
      ref={scroller}
      onScroll={({ currentTarget }) => onScroll(currentTarget.scrollTop > -END_SLACK_PX)}
      onKeyDown={moveFocus}
    >
      <div>{rows}</div>
      {children}
      {rows.length === 0 && empty && <p className="hubbub-empty">{empty}</p>}
    </div>
  );
}

/** The arrow keys move between the messages' action buttons, so that a long list is one tab stop. */
function moveFocus(event: KeyboardEvent<HTMLElement>): void {
  if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return;
  const buttons = Array.from(event.currentTarget.querySelectorAll<HTMLElement>('.hubbub-more button, .hubbub-blocked button'));
  const index = buttons.indexOf(event.target as HTMLElement);
  if (index < 0) return;
  event.preventDefault();
  buttons[index + (event.key === 'ArrowUp' ? -1 : 1)]?.focus();
}
