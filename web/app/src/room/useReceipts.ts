// Loads the receipts that the open room's check marks start from. Later ones arrive over the socket.

import { LIMITS, messageOf, type Receipts, type Room } from '@hubbub/sdk';
import { useEffect, useMemo } from 'react';
import { isLarge } from '../model/receipts';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';

/** In a large room only an author loads receipts, and only a sample: enough to mark messages as read until their counts arrive. */
export function useReceipts({ state, log }: Room): void {
  const { client } = useEngine();
  const { room } = state;
  const me = useApp((app) => app.me);
  const connected = useApp((app) => app.connection === 'open');
  const large = isLarge(state);
  const wanted = useMemo(
    () => !large || log.spans.some(({ events }) => events.some((event) => event.user === me && messageOf(event))),
    [large, log.spans, me],
  );
  useEffect(() => {
    if (!connected || !wanted) return;
    client.auth.ask<Receipts>(`/v1/rooms/${room}/receipts`, { query: { limit: large ? LIMITS.RECEIPT_MEMBERS_MAX : 200 } }).then(
      (page) => client.rooms.setReceipts(room, page.receipts),
      () => undefined,
    );
  }, [client, room, connected, wanted, large]);
}
