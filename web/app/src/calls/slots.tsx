// What the page shows of calls before the user is in one. The rest loads when a call rings or starts.

import { ASSISTANT_USER, type RoomId, type RoomState } from '@hubbub/sdk';
import { callRecordOf } from '@hubbub/sdk/calls';
import { useEffect, type ReactNode } from 'react';
import { useMay } from '../model/moderation';
import { getApp, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { say } from '../words';
import { CallIcon } from './CallIcon';
import { failedCall } from './FailedCall';
import { followCalls, loadCall, loadRunningCalls, useCalls, useRoomCall } from './store';
import './calls.css';

const Overlays = lazy(() => import('./Overlays'));
const Stage = lazy(() => import('./Stage'));
const JoinBar = lazy(() => import('./JoinBar'));

export function CallLayer(): ReactNode {
  const { client, hidden } = useEngine();
  const me = useApp((state) => state.me);
  const ringing = useCalls(({ states, active, checking }) =>
    Object.values(states).find(
      (state) =>
        state?.call?.ringing.includes(me) && state.room !== active?.session.room && state.room !== checking && !hidden.has(state.room),
    ),
  );
  const inUse = useCalls(({ active, checking, failure }) => Boolean(active ?? checking ?? failure));
  useEffect(() => followCalls(client), [client]);
  useEffect(() => {
    if (getApp().greeted) loadRunningCalls(client);
    return client.on('ready', () => loadRunningCalls(client));
  }, [client]);
  return (
    (ringing || inUse) && (
      <Boundary frame={failedCall}>
        <Overlays ringing={ringing} />
      </Boundary>
    )
  );
}

export function CallButton({ room }: { room: RoomState }): ReactNode {
  const hasCall = useCalls(({ states, active }) => Boolean(states[room.room]?.call) || active?.session.room === room.room);
  const peer = useApp(({ people }) => people[room.peer ?? '']);
  const nobodyAnswers = useApp(({ me }) => room.peer === me) || room.peer === ASSISTANT_USER || peer?.bot || peer?.disabled;
  const may = useMay(room.room);
  if (hasCall || nobodyAnswers || !may('call') || room.settings.archived || room.kind === 'workspace') return null;
  return (
    <button
      type="button"
      className="icon-btn"
      aria-label={say('call.title')}
      title={say('call.title')}
      onClick={() => useCalls.setState({ checking: room.room })}
    >
      <CallIcon name="phone" />
    </button>
  );
}

export function CallBadge({ room: { room } }: { room: RoomState }): ReactNode {
  const { client } = useEngine();
  const ongoing = Boolean(useRoomCall(room));
  // The signal that ends a call is lost while the client is offline.
  useEffect(() => (ongoing ? client.on('ready', () => loadCall(client, room)) : undefined), [client, room, ongoing]);
  return (
    ongoing && (
      <span role="img" aria-label={say('call.badge')} title={say('call.badge')} className="flex shrink-0 text-accent-text *:size-4">
        <CallIcon name="phone" />
      </span>
    )
  );
}

export function RoomCall({ room }: { room: RoomId }): ReactNode {
  const { client } = useEngine();
  const connected = useApp((state) => state.connection === 'open');
  const call = useRoomCall(room);
  const active = useCalls((store) => (store.active?.session.room === room ? store.active : undefined));
  useEffect(() => {
    if (connected) loadCall(client, room);
    // Unlike signals, history is never lost.
    return client.on('said', (said) => {
      if ('event' in said && said.event.room === room && callRecordOf(said.event)) loadCall(client, room);
    });
  }, [client, room, connected]);
  return active ? <Stage {...active} /> : call && <JoinBar room={room} call={call} />;
}
