// Downloads and decrypts the history of encrypted rooms, newest first. The requests do not depend on what the user looks for.

import { EMPTY_LOG, marksOf, mergePage, messageOf, RequestError, type Client, type Event, type Page, type RoomLog } from '@hubbub/sdk';
import { useEffect, useState } from 'react';
import type { Content } from '../model/message';
import { useEngine } from '../model/use';
import type { Plaintexts } from './plaintexts';
import { useSession } from './session';

export interface LocalMessage extends Content {
  event: Event;
}

export interface History {
  /** Newest first. */
  messages: LocalMessage[];
  complete: boolean;
  error?: unknown;
}

const PAGE_EVENTS = 200;
const RETRY_MS = 1_000;

export function useHistory(rooms: readonly string[]): History {
  const { client } = useEngine();
  const plaintexts = useSession((state) => state.session?.plaintexts);
  const [history, setHistory] = useState<History>({ messages: [], complete: false });
  const key = rooms.join();
  useEffect(() => {
    if (!plaintexts) return undefined;
    const stop = new AbortController();
    let messages: LocalMessage[] = [];
    const load = async (): Promise<void> => {
      for await (const log of pagesOf(client, key.split(',').filter(Boolean), stop.signal)) {
        messages = [...messages, ...(await decrypt(plaintexts, log))].sort((a, b) => b.event.at - a.event.at || b.event.seq - a.event.seq);
        stop.signal.throwIfAborted();
        setHistory({ messages, complete: false });
      }
      setHistory({ messages, complete: true });
    };
    load().catch((error: unknown) => stop.signal.aborted || setHistory({ messages, complete: true, error }));
    return () => stop.abort();
  }, [client, plaintexts, key]);
  return history;
}

/** The rooms take turns, so that one long history does not delay the recent messages of the others. */
async function* pagesOf(client: Client, rooms: string[], signal: AbortSignal): AsyncGenerator<RoomLog> {
  const queue: { room: string; before?: number }[] = rooms.map((room) => ({ room }));
  for (const query of queue) {
    const page = await fetchPage(client, query, signal);
    if (page.from > 1 && page.from < (query.before ?? Infinity)) queue.push({ room: query.room, before: page.from });
    yield mergePage(EMPTY_LOG, page);
  }
}

async function fetchPage(client: Client, query: { room: string; before?: number }, signal: AbortSignal): Promise<Page> {
  for (;;) {
    signal.throwIfAborted();
    try {
      return await client.connection.history({ ...query, limit: PAGE_EVENTS, totals: true });
    } catch (error) {
      if (!(error instanceof RequestError) || !error.temporary) throw error;
      await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? RETRY_MS));
    }
  }
}

function decrypt(plaintexts: Plaintexts, log: RoomLog): Promise<LocalMessage[]> {
  const events = log.spans.flatMap((span) => span.events).filter((event) => messageOf(event) && !marksOf(log, event.seq).deleted);
  return Promise.all(events.map(async (event) => ({ event, ...(await plaintexts.read(event, marksOf(log, event.seq).edits.at(-1))) })));
}
