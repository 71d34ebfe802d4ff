// An agent's conversations, most recently active first.

import { useInbox } from '@hubbub/sdk/react';
import { useState, type ReactElement } from 'react';
import { Chat } from './Chat.js';

export function Inbox({ shop }: { shop: string }): ReactElement {
  const { rooms, loading, error, hasMore, loadMore } = useInbox({ kind: 'group' });
  const [opened, setOpened] = useState<(typeof rooms)[number]>();
  if (opened) {
    const customer = String(opened.custom?.customer);
    return <Chat room={opened.room} title={opened.settings.name ?? ''} peer={customer} onBack={() => setOpened(undefined)} />;
  }
  return (
    <>
      <header>
        <h1>{shop} inbox</h1>
      </header>
      {error && <p role="alert">The inbox could not be loaded.</p>}
      <ul className="inbox">
        {rooms.map((row) => (
          <li key={row.room}>
            <button onClick={() => setOpened(row)}>
              <strong dir="auto">{row.settings.name}</strong>
              {Boolean(row.unread) && <span className="unread">{row.unread} unread</span>}
              <small dir="auto">{row.last_message?.text ?? 'No messages yet'}</small>
            </button>
          </li>
        ))}
        {!loading && !error && rooms.length === 0 && <li className="empty">No customer has written yet.</li>}
      </ul>
      {hasMore && (
        <button className="link" onClick={loadMore}>
          Show older conversations
        </button>
      )}
    </>
  );
}
