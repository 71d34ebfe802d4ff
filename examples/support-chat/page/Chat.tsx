// The support conversation: header, messages and composer.

import { useConnection, useDisplayName, useMessages, usePresence, useStreams, useTyping, useUnreadCount } from '@hubbub/sdk/react';
import { useEffect, useRef, useState, useSyncExternalStore, type ReactElement } from 'react';
import { Bubble } from './Bubble.js';

/** How far from the end the list may be scrolled and still count as read. */
const END_SLACK_PX = 24;

function subscribeToVisibility(listener: () => void): () => void {
  document.addEventListener('visibilitychange', listener);
  return () => document.removeEventListener('visibilitychange', listener);
}

interface ChatProps {
  room: string;
  title: string;
  /** The user whose presence the header shows. */
  peer?: string;
  /** Set for an agent, who came from the inbox. */
  onBack?: () => void;
}

export function Chat({ room, ...header }: ChatProps): ReactElement {
  const list = useRef<HTMLDivElement>(null);
  const [atEnd, setAtEnd] = useState(true);
  const visible = useSyncExternalStore(subscribeToVisibility, () => !document.hidden);
  const chat = useMessages(room, { autoRead: visible && atEnd });
  const { messages, retry, discard } = chat;
  const streams = useStreams(room);

  // The list is a reversed column, so its end is at `scrollTop` 0.
  const send = (text: string): Promise<void> => {
    list.current?.scrollTo({ top: 0 });
    return chat.send(text);
  };
  return (
    <>
      <Header room={room} {...header} />
      <div className="messages" ref={list} tabIndex={0} onScroll={(event) => setAtEnd(event.currentTarget.scrollTop > -END_SLACK_PX)}>
        <div role="log" aria-label="Conversation">
          {messages.map((message, index) => (
            <Bubble
              key={message.key}
              message={message}
              first={messages[index - 1]?.user !== message.user}
              retry={retry}
              discard={discard}
            />
          ))}
          {streams.map(({ id, user, text }) => (
            <Stream key={id} user={user} text={text} />
          ))}
        </div>
        {chat.hasOlder && (
          <button className="link" disabled={chat.loadingOlder} onClick={chat.loadOlder}>
            Show earlier messages
          </button>
        )}
        {chat.error && <p role="alert">The conversation could not be loaded.</p>}
        {!chat.error && !chat.loading && messages.length === 0 && <p className="empty">How can we help?</p>}
      </div>
      <Composer room={room} send={send} />
    </>
  );
}

function Stream({ user, text }: { user: string; text: string }): ReactElement {
  const author = useDisplayName(user);
  return (
    <article aria-busy="true">
      <small>
        <bdi>{author}</bdi> is writing
      </small>
      <p dir="auto">{text}…</p>
    </article>
  );
}

function Header({ room, title, peer, onBack }: ChatProps): ReactElement {
  const { state } = useConnection();
  const name = useDisplayName(peer) || 'Your agent';
  const online = usePresence(peer)?.status === 'online' && state === 'open';
  const unread = useUnreadCount(room);
  useEffect(() => {
    const previous = document.title;
    document.title = `${unread > 0 ? `(${unread}) ` : ''}${title}`;
    return () => void (document.title = previous);
  }, [unread, title]);

  let status = online ? `${name} is online` : onBack ? `${name} is offline` : 'Write to us, and we will reply here';
  if (state !== 'open') status = state === 'stopped' ? 'Disconnected. Reload the page to log in.' : 'Connecting…';
  return (
    <header>
      {onBack && (
        <button className="link" onClick={onBack}>
          Back to inbox
        </button>
      )}
      <h1>{title}</h1>
      <p role="status" className={online ? 'online' : undefined}>
        {status}
      </p>
    </header>
  );
}

function Composer({ room, send }: { room: string; send: (text: string) => Promise<void> }): ReactElement {
  const [text, setText] = useState('');
  const { users, setTyping } = useTyping(room);
  const typist = useDisplayName(users[0]);
  return (
    <form
      className="composer"
      onSubmit={(event) => {
        event.preventDefault();
        setText('');
        send(text.trim()).catch(() => setText(text));
      }}
    >
      <small aria-live="polite">{typist && `${typist} is typing…`}</small>
      <input
        aria-label="Message"
        placeholder="Write a message"
        autoComplete="off"
        value={text}
        onChange={({ target }) => {
          setText(target.value);
          setTyping(target.value !== '');
        }}
      />
      <button className="primary" disabled={!text.trim()}>
        Send
      </button>
    </form>
  );
}
