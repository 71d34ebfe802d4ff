// The user's conversations beside the open one. A narrow container shows one of the two at a time.

import { useEffect, useRef, useState, type ReactElement } from 'react';
import type { InboxFilter } from '../inbox';
import { useConnection } from '../react/connection';
import { useInbox } from '../react/inbox';
import type { InboxRoom, RoomId, UserId } from '../types';
import { Choice } from './choice';
import { ConversationPane } from './conversation';
import { Header as DefaultHeader } from './header';
import { InboxItem as DefaultInboxItem } from './inbox-item';
import { NotSent } from './not-sent';
import { Root, useSettings, type CommonProps } from './root';
import { useRequest } from './use-request';

/** A filter that the user can choose above the list. */
export interface InboxView {
  /** The text of its button. */
  name: string;
  /** Its fields replace those of the `filter` prop. */
  filter?: InboxFilter;
}

/** The props of `Inbox`. */
export interface InboxProps extends CommonProps {
  /** The heading of the list. */
  title?: string;
  /** Opens this conversation, at the start and whenever the value changes. It need not be listed. */
  room?: RoomId;
  /** Which rooms to list. */
  filter?: InboxFilter;
  /** The filters that the user can choose from. The first one applies at the start. */
  views?: readonly InboxView[];
  /** Lets the user hide a conversation until its next message, and adds a view of the hidden ones. */
  hideable?: boolean;
  /** The user whose presence a conversation shows. Defaults to the other user of a direct room. */
  peerOf?: (room: InboxRoom) => UserId | undefined;
  /** Called when the user opens a conversation, and with undefined when they return to the list. */
  onSelect?: (room: InboxRoom | undefined) => void;
}

/** Lists the user's rooms by recent activity, and shows the selected one as a conversation. It needs a `HubbubProvider`. */
export function Inbox(props: InboxProps): ReactElement {
  return (
    <Root kind="inbox" {...props}>
      <InboxPanes {...props} />
    </Root>
  );
}

function namesOf({ participants }: InboxRoom, me: UserId | null): string {
  return participants.flatMap(({ user, display, name }) => (user === me ? [] : display || name)).join(', ');
}

function InboxPanes({ title, room: linked, filter, views, hideable, peerOf, onSelect }: InboxProps): ReactElement {
  const { labels, parts } = useSettings();
  const { Header = DefaultHeader, InboxItem = DefaultInboxItem } = parts;
  const { state, user: me } = useConnection();
  const choices: readonly InboxView[] = [
    ...(views?.length ? views : [{ name: labels.allConversations }]),
    ...(hideable ? [{ name: labels.hiddenConversations, filter: { hidden: true } }] : []),
  ];
  const [chosen, setChosen] = useState(0);
  const view = choices[chosen] ?? choices[0];
  const applied = { ...filter, ...view?.filter };
  const { rooms, loading, error, hasMore, loadMore, hide, unhide } = useInbox(applied);
  const hiding = useRequest();
  // The row is kept, because reading a room can take it out of a filtered list.
  const [selection, setSelection] = useState<{ id?: RoomId; room?: InboxRoom; user: UserId | null; hidden?: boolean }>();
  const [followed, setFollowed] = useState(linked);
  if (linked !== followed) {
    setFollowed(linked);
    if (linked !== selection?.id) setSelection(undefined);
  }
  const opened = selection?.user === me ? selection : undefined;
  const id = opened ? opened.id : linked;
  const selected = rooms.find(({ room }) => room === id) ?? opened?.room;
  const listed = rooms.filter(({ kind }) => kind !== 'workspace');
  const list = useRef<HTMLDivElement>(null);
  const titleOf = (room: InboxRoom): string => room.settings.name || namesOf(room, me) || labels.conversation;
  const select = (next?: RoomId): void => {
    const room = rooms.find((each) => each.room === next);
    setSelection({ id: next, room, user: me, hidden: applied.hidden });
    // A room with an unsent message can be opened although it is not listed.
    if (room || !next) onSelect?.(room);
  };
  const notice = <NotSent open={id} onOpen={select} />;

  // In a narrow container, the pane that had the focus disappears.
  const previous = useRef(id);
  useEffect(() => {
    const pane = list.current;
    if (id && pane?.offsetParent === null) (pane.nextElementSibling as HTMLElement).focus();
    if (!id && previous.current !== undefined) {
      (pane?.querySelector<HTMLElement>(`[data-room=${JSON.stringify(previous.current)}] :is(button, a)`) ?? pane)?.focus();
    }
    previous.current = id;
  }, [id]);

  const toggleHidden = (room: RoomId): void => {
    hiding.run((selection?.hidden ? unhide : hide)(room));
    // The row is about to disappear, so it cannot take the focus.
    previous.current = '';
    select();
  };
  const actions = hideable && id && (
    <Choice label={selection?.hidden ? labels.unhideConversation : labels.hideConversation} onClick={() => toggleHidden(id)} />
  );

  const offline = state === 'stopped' ? labels.disconnected : labels.connecting;
  return (
    <>
      <div className="hubbub-pane hubbub-rooms" ref={list} tabIndex={-1} data-behind={id ? '' : undefined}>
        <Header of="inbox" title={title ?? labels.inbox} detail={state !== 'open' && <p>{offline}</p>} />
        {choices.length > 1 && (
          <div className="hubbub-views" role="group" aria-label={labels.views}>
            {choices.map((choice, index) => (
              <button
                key={choice.name}
                type="button"
                className="hubbub-choice"
                aria-pressed={choice === view}
                onClick={() => setChosen(index)}
              >
                {choice.name}
              </button>
            ))}
          </div>
        )}
        {!id && notice}
        {hiding.outcome}
        {error && (
          <p role="alert" className="hubbub-notice hubbub-error">
            {labels.inboxFailed}
          </p>
        )}
        <div className="hubbub-list">
          <ul aria-label={title ?? labels.inbox}>
            {listed.map((room) => (
              <li key={room.room} data-room={room.room}>
                <InboxItem
                  room={room}
                  title={titleOf(room)}
                  peer={peerOf?.(room)}
                  selected={room.room === id}
                  onSelect={() => select(room.room)}
                />
              </li>
            ))}
          </ul>
          {listed.length === 0 && !error && <p className="hubbub-empty">{loading ? labels.loading : labels.inboxEmpty}</p>}
          {hasMore && (
            <button type="button" className="hubbub-choice hubbub-older" onClick={loadMore}>
              {labels.olderConversations}
            </button>
          )}
        </div>
      </div>
      {id ? (
        <ConversationPane
          key={id}
          room={id}
          title={selected && titleOf(selected)}
          peer={selected && peerOf?.(selected)}
          onBack={() => select()}
          actions={actions}
          notice={notice}
        />
      ) : (
        <div className="hubbub-pane" data-behind="">
          <p className="hubbub-empty">{labels.selectConversation}</p>
        </div>
      )}
    </>
  );
}
