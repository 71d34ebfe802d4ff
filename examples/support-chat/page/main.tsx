// The page's entry point. It gets tokens from the shop and talks to Hubbub directly.

import { Client, RequestError } from '@hubbub/sdk';
import { HubbubProvider } from '@hubbub/sdk/react';
import { StrictMode, type ReactElement } from 'react';
import { createRoot } from 'react-dom/client';
import { Chat } from './Chat.js';
import { Inbox } from './Inbox.js';
import { Login } from './Login.js';

interface Session {
  base: string;
  shop: string;
  /** A customer's conversation. An agent has the inbox instead. */
  room?: string;
  agent: string;
  token: string;
}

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
      {session.room ? <Chat room={session.room} title={`${session.shop} support`} peer={session.agent} /> : <Inbox shop={session.shop} />}
    </HubbubProvider>
  );
}

const page = await loadPage().catch(() => <p role="alert">Support is unavailable. Try again later.</p>);
createRoot(document.getElementById('root')!).render(<StrictMode>{page}</StrictMode>);
