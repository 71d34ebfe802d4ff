// A member's view of one room.

import { useMemo, useRef, useState, type MouseEvent, type ReactElement, type ReactNode } from 'react';
import { useConnection } from '../react/connection';
import { useMessages } from '../react/messages';
import { usePresence } from '../react/presence';
import { useDisplayName } from '../react/profiles';
import { storeOf, useClient } from '../react/provider';
import { useRoom } from '../react/rooms';
import { useStreams } from '../react/streams';
import { useTyping } from '../react/typing';
import type { MessageStream, OutgoingMessage, RoomId, UserId } from '../types';
import type { NewUpload } from '../upload-queue';
import { Composer as DefaultComposer, SendFilesContext, type ComposerProps } from './composer';
import { Header as DefaultHeader } from './header';
import { ClientFiles, useMemberView } from './member-view';
import { MessageLog } from './message-log';
import { RoomContext, useRoomView, type DisplayedMessage } from './room';
import { Root, useSettings, type CommonProps } from './root';
import { useRequest } from './use-request';
import { useRights } from './use-rights';
import { useSeen } from './use-seen';

/** The props of `Conversation`. */
export interface ConversationProps extends CommonProps {
  /** A room that the user is a member of. */
  room: RoomId;
  /** Defaults to the room's name, or else the peer's. */
  title?: string;
  /** The user whose presence the header shows. Defaults to the other user of a direct room. */
  peer?: UserId;
}

type PaneProps = Pick<ConversationProps, 'room' | 'title' | 'peer'> & { onBack?: () => void; actions?: ReactNode; notice?: ReactNode };

/** Shows a room's messages and a composer, and marks messages as read while the user can see them. It needs a `HubbubProvider`. */
export function Conversation({ room, title, peer, ...common }: ConversationProps): ReactElement {
  return (
    <Root kind="conversation" {...common}>
      <ConversationPane key={room} room={room} title={title} peer={peer} />
    </Root>
  );
}

function streamed({ id, user, text, reply }: MessageStream, at: number): DisplayedMessage {
  return {
    key: id,
    seq: null,
    user,
    own: false,
    at,
    text,
    reply,
    status: 'sent',
    edited: false,
    pinned: false,
    reactions: [],
    streaming: true,
  };
}

/** Must be keyed by its room, so that a draft or an upload never moves to another. */
export function ConversationPane(props: PaneProps): ReactElement {
  const { room } = props;
  const client = useClient();
  const { labels, parts } = useSettings();
  const { Composer = DefaultComposer } = parts;
  const scroller = useRef<HTMLDivElement>(null);
  const [atEnd, setAtEnd] = useState(true);
  const isSeen = useSeen(scroller);
  const chat = useMessages(room, { autoRead: isSeen && atEnd });
  const streams = useStreams(room);
  const { users: typists, count, setTyping } = useTyping(room);
  const typist = useDisplayName(typists[0]);
  const { rights, restriction } = useRights(room);
  // A deleted message leaves the list at once, so it cannot show a refusal itself.
  const deletion = useRequest();
  const view = useMemberView(room, rights, chat, deletion.run);
  const stored = chat.messages;
  const blocked = view.blocks.users;
  const messages = useMemo(() => {
    const shown = streams.filter(({ user }) => !blocked.includes(user));
    return [...stored, ...shown.map((stream) => streamed(stream, stored.at(-1)?.at ?? 0))];
  }, [stored, streams, blocked]);

  const scrollToEnd = (): void => scroller.current?.scrollTo({ top: 0 });
  const send = (message: OutgoingMessage, files?: NewUpload[]): Promise<void> => {
    scrollToEnd();
    return chat.send(message, files);
  };
  const upload: ComposerProps['onUpload'] = async (file, options) =>
    (await storeOf(client, ClientFiles).api.upload(room, file, options)).attachment;

  return (
    <RoomContext.Provider value={view}>
      <div className="hubbub-pane" role="group" aria-label={labels.conversation} tabIndex={-1}>
        <ConversationHeader {...props} />
        {props.notice}
        <MessageLog
          messages={messages}
          layout="bubble"
          announce={atEnd && !chat.loading}
          scroller={scroller}
          onScroll={setAtEnd}
          empty={!chat.error && (chat.loading ? labels.loading : labels.noMessages)}
        >
          {chat.hasOlder && (
            <button type="button" className="hubbub-choice hubbub-older" aria-busy={chat.loadingOlder} onClick={chat.loadOlder}>
              {labels.olderMessages}
            </button>
          )}
        </MessageLog>
        <div className="hubbub-typing">
          <span aria-live="polite">{count > 0 && labels.typing(typist || labels.someone, count)}</span>
          {!atEnd && (
            <button type="button" className="hubbub-button hubbub-latest" onClick={scrollToEnd}>
              {labels.latestMessages}
            </button>
          )}
        </div>
        {chat.error && (
          <p role="alert" className="hubbub-notice hubbub-error">
            {labels.conversationFailed}
          </p>
        )}
        {deletion.outcome}
        {restriction === 'blocked' ? <BlockedNotice room={room} /> : restriction && <p className="hubbub-notice">{labels[restriction]}</p>}
        {/* A custom part may replace `onSend` or `onUpload`, which must then see every message and file. */}
        <SendFilesContext.Provider value={parts.Composer ? undefined : send}>
          {rights.post && <Composer onSend={send} onTyping={setTyping} onUpload={rights.attach ? upload : undefined} />}
        </SendFilesContext.Provider>
      </div>
    </RoomContext.Provider>
  );
}

/** Replaces the composer of a direct room whose peer the user has blocked. */
function BlockedNotice({ room }: Pick<PaneProps, 'room'>): ReactElement {
  const { labels } = useSettings();
  const { rights, blocks } = useRoomView();
  const { outcome, run } = useRequest();
  const peer = useRoom(room)?.peer ?? '';
  const unblock = ({ currentTarget }: MouseEvent): void => {
    // The button is about to disappear.
    currentTarget.closest<HTMLElement>('.hubbub-pane')?.focus();
    run(blocks.set(peer, false));
  };
  return (
    <div className="hubbub-notice">
      {labels.blocked}{' '}
      {rights.block && (
        <button type="button" className="hubbub-choice" onClick={unblock}>
          {labels.unblock}
        </button>
      )}
      {outcome}
    </div>
  );
}

function ConversationHeader({ room, title, peer, onBack, actions }: PaneProps): ReactElement {
  const { labels, parts } = useSettings();
  const { Header = DefaultHeader } = parts;
  const { state } = useConnection();
  const summary = useRoom(room);
  const user = peer ?? summary?.peer;
  const name = useDisplayName(user);
  const online = usePresence(user)?.status === 'online' && state === 'open' && name !== '';
  const offline = state === 'stopped' ? labels.disconnected : labels.connecting;
  const detail = (
    <p role="status" className={online ? 'hubbub-online' : undefined}>
      {online ? labels.online(name) : state !== 'open' && offline}
    </p>
  );
  return (
    <Header of="conversation" title={title ?? (summary?.name || name || labels.conversation)} detail={detail} onBack={onBack}>
      {actions}
    </Header>
  );
}
