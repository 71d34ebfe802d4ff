// Tells the user when a ban is why a room has gone, also if it happened while they were away.

import { watchSignal, type PostingStatus, type RoomState } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { optional } from '../shell/lazy';
import type { Ban } from './BanNotice';

const BanNotice = optional<{ ban: Ban; onClose: () => void }>(() => import('./BanNotice'));

/** A ban signals its user, and then removes them. */
const REMOVAL_WITHIN_MS = 60_000;

export function BanWatcher(): ReactNode {
  const { client } = useEngine();
  const [bans, setBans] = useState<Ban[]>([]);
  useEffect(() => {
    let removed: RoomState[] = [];
    let signalledAt = -Infinity;
    const check = ({ room, kind, settings: { name = '', workspace } }: RoomState): void => {
      // The ban of a workspace also removes its channels.
      if (kind === 'direct' || (workspace && !client.rooms.all.has(workspace))) return;
      client.auth.ask<PostingStatus>(`/v1/rooms/${room}/posting`).then(
        ({ sanction }) => sanction?.kind === 'ban' && setBans((shown) => [...shown, { name, reason: sanction.reason }]),
        () => undefined,
      );
    };
    const checkRemoved = (): void => removed.splice(0).forEach(check);
    const stops = [
      watchSignal(client, 'posting', () => (signalledAt = performance.now())),
      client.rooms.on('removed', (room) => {
        const state = getApp().rooms[room]?.state;
        if (state) removed.push(state);
        queueMicrotask(() => (performance.now() - signalledAt < REMOVAL_WITHIN_MS ? checkRemoved() : (removed = [])));
      }),
      // The rooms that a new connection lacks are removed just before this event.
      client.on('ready', checkRemoved),
    ];
    return () => stops.forEach((stop) => stop());
  }, [client]);
  return bans[0] && <BanNotice key={bans[0].name} ban={bans[0]} onClose={() => setBans(bans.slice(1))} />;
}
