// One conversation in the inbox.

import type { ReactElement } from 'react';
import { LIMITS } from '../generated/types';
import { plain } from '../markdown/parse';
import type { InboxRoom, UserId } from '../types';
import { Avatar as DefaultAvatar } from './avatar';
import { useMemberBlocks } from './member-blocks';
import { useSettings } from './root';

/** The props of the `InboxItem` part. */
export interface InboxItemProps {
  /** The room with its last message, participants, custom data and unread count. */
  room: InboxRoom;
  /** The room's name, or else its other participants' names. */
  title: string;
  /** The user whose avatar it shows. Defaults to the other user of a direct room. */
  peer?: UserId;
  /** Whether its conversation is open. */
  selected: boolean;
  /** Opens its conversation. */
  onSelect: () => void;
}

const isToday = (at: number): boolean => new Date(at).toDateString() === new Date().toDateString();

function formatDay(at: Date, locale: string | undefined): string {
  const year = at.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  return at.toLocaleDateString(locale, { day: 'numeric', month: 'short', year });
}

/** Shows a room's name, last message and unread count as a button. */
export function InboxItem({ room, title, peer, selected, onSelect }: InboxItemProps): ReactElement {
  const { labels, parts, locale, time } = useSettings();
  const { Avatar = DefaultAvatar } = parts;
  const { last_message: last, participants, unread = 0 } = room;
  const nameOf = (id: string): string => participants.find(({ user }) => user === id)?.display || labels.someone;
  const { users: blocked } = useMemberBlocks();
  const preview = last && (blocked.includes(last.user) ? labels.blockedMessage : plain(last.text, nameOf));
  const at = new Date(last?.at ?? room.at);
  return (
    <button type="button" className="hubbub-item" aria-current={selected} data-unread={unread > 0 ? '' : undefined} onClick={onSelect}>
      <span className="hubbub-portrait">
        <Avatar id={peer ?? room.peer ?? room.room} kind={(peer ?? room.peer) ? 'user' : 'room'} name={title} />
      </span>
      <strong>
        <bdi>{title}</bdi>
      </strong>
      <time dateTime={at.toISOString()}>{isToday(at.getTime()) ? time.format(at) : formatDay(at, locale)}</time>
      <span className="hubbub-preview">
        <bdi>{preview ?? labels.noMessages}</bdi>
      </span>
      {unread > 0 && (
        <span className="hubbub-badge" role="img" aria-label={labels.unread(unread)}>
          {unread < LIMITS.UNREAD_MAX ? unread.toLocaleString(locale) : `${(LIMITS.UNREAD_MAX - 1).toLocaleString(locale)}+`}
        </span>
      )}
    </button>
  );
}
