// Passes a client to the hooks, and gives each of their stores one instance per client.

import { createContext, createElement, useContext, useEffect, type ReactElement, type ReactNode } from 'react';
import { reportAttention } from '../browser/attention';
import { PageState } from '../browser/page-state';
import type { Client } from '../client';
import { retain } from './retain';

/** The props of `HubbubProvider`. */
export interface HubbubProviderProps {
  /** Create it once per signed-in user, outside rendering or with `useState`. */
  client: Client;
  /** Whether to keep the client started while the provider is mounted. Defaults to true. */
  connect?: boolean;
  /** Whether a browser keeps unsent messages and drafts when the page is closed. Defaults to true. */
  persist?: boolean;
  /** Whether a browser tells the server to hold back pushes only while a list has `autoRead`. Defaults to true. */
  attention?: boolean;
  /** The components that use the hooks. */
  children?: ReactNode;
}

export const ClientContext = createContext<Client | null>(null);
const isBrowser = typeof document !== 'undefined';

/** Makes `client` available to the hooks. It starts the client on mount, and stops it on unmount. */
export function HubbubProvider({ client, connect = true, persist = true, attention = true, children }: HubbubProviderProps): ReactElement {
  if (!client) throw new TypeError('HubbubProvider needs a `client`');
  useEffect(() => (isBrowser && persist ? storeOf(client, PageState).persist() : undefined), [client, persist]);
  // Before the next effect, so that the last report is sent before the client stops.
  useEffect(
    () => (isBrowser && attention ? reportAttention(client, () => storeOf(client, PageState).seenLists.size > 0) : undefined),
    [client, attention],
  );
  useEffect(() => {
    if (!connect) return undefined;
    const release = retain(client);
    return () => {
      // The client delays read markers to batch them.
      client.sayRead();
      release();
    };
  }, [client, connect]);
  return createElement(ClientContext.Provider, { value: client }, children);
}

/** Returns the provider's client, for everything that has no hook. */
export function useClient(): Client {
  const client = useContext(ClientContext);
  if (!client) throw new Error('this hook must be used inside <HubbubProvider>');
  return client;
}

type StoreClass<Store> = new (client: Client) => Store;

const stores = new WeakMap<Client, Map<StoreClass<unknown>, unknown>>();

/** A store lives as long as its client, so a render that React repeats or abandons adds no further listeners. */
export function storeOf<Store>(client: Client, type: StoreClass<Store>): Store {
  const ofClient = stores.get(client) ?? new Map<StoreClass<unknown>, unknown>();
  if (!ofClient.has(type)) stores.set(client, ofClient.set(type, new type(client)));
  return ofClient.get(type) as Store;
}
