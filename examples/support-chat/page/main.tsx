// The page's entry point. It gets tokens from the shop and talks to Hubbub directly.

import { Client, RequestError } from '@hubbub/chat';
import { HubbubProvider } from '@hubbub/chat/react';
import { Conversation, Inbox } from '@hubbub/chat/ui';
import { StrictMode, type ReactElement } from 'react';
import { createRoot } from 'react-dom/client';
import { Login } from './Login.js';

interface Session {
  base: string[];
  shop: string;
  /** A customer's conversation. An agent has the inbox instead. */
  room?: string;
  agent: string;
  token: string;
}

const TICKETS = { kind: 'group' } as const;
const CUSTOMER_LABELS = { noMessages: 'How can we help?' };

/** Null if the user is not logged in to the shop. */
async function fetchSession(): Promise<Session | null> {
  const response = await fetch('/chat-session');
  if (response.status === 401) return null;
  if (!response.ok) throw new Error(`the shop answered ${response.status}`);
  return response.json();
}

async function getToken(): Promise<string> {
  const session = await fetchSession();
  // This error stops the client. It retries after any other.
  if (!session) throw new RequestError('unauthenticated', 'the shop session has ended');
  return session.token;
}

async function loadPage(): Promise<ReactElement> {
  const session = await fetchSession();
  if (!session) return <Login />;
  const client = new Client({ base: session.base, getToken });
  return (
    <HubbubProvider client={client}>
      {session.room ? (
        <Conversation room={session.room} title={`${session.shop} support`} peer={session.agent} labels={CUSTOMER_LABELS} />
      ) : (
        <Inbox title={`${session.shop} inbox`} filter={TICKETS} peerOf={({ custom }) => String(custom?.customer)} />
      )}
    </HubbubProvider>
  );
}

const page = await loadPage().catch(() => <p role="alert">Support is unavailable. Try again later.</p>);
createRoot(document.getElementById('root')!).render(<StrictMode>{page}</StrictMode>);
