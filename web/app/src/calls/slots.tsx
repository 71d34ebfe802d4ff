// What the page shows of calls before the user is in one. The rest loads when a call rings or starts.

import type { Event, RoomId, RoomState } from '@hubbub/sdk';
import { callRecordOf, type CallRecord } from '@hubbub/sdk/calls';
import { useEffect, type ReactNode } from 'react';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { getApp, useApp } from '../model/state';
import { clockOf, exactOf } from '../model/times';
import { useEngine } from '../model/use';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { t } from '../words/features/calls';
import { translateNodes } from '../words/translateNodes';
import { CallIcon } from './CallIcon';
import { failedCall } from './FailedCall';
import { durationOf } from './format';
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
  const alone = useApp(({ me }) => room.peer === me);
  if (hasCall || alone || room.settings.archived || room.kind === 'workspace') return null;
  return (
    <button
      type="button"
      className="icon-btn"
      aria-label={t('call')}
      title={t('call')}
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
      <span role="img" aria-label={t('badge')} title={t('badge')} className="flex shrink-0 text-accent-text *:size-4">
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

export function CallHistory({ event }: { event: Event }): ReactNode {
  const record = callRecordOf(event)!;
  const name = <ProfileTrigger user={record.started_by} tabbable={false} />;
  const isOwn = useApp((state) => state.me === record.started_by);
  return (
    <p className="call-history" data-missed={(record.outcome === 'missed' && !isOwn) || undefined}>
      <CallIcon name={record.kind === 'stream' ? 'live' : record.outcome ? 'hangUp' : 'phone'} />
      <span>{describe(record, name, isOwn)}</span>
      <time dateTime={new Date(event.at).toISOString()} title={exactOf(event.at)} className="shrink-0 text-xs text-ink-3">
        {clockOf(event.at)}
      </time>
    </p>
  );
}

function describe({ kind, outcome, duration_ms = 0 }: CallRecord, name: ReactNode, isOwn: boolean): ReactNode {
  if (outcome === 'missed') return isOwn ? t('unanswered') : translateNodes(t, 'missed', { name });
  if (outcome === 'declined') return t('declined');
  if (outcome) return t(kind === 'stream' ? 'streamEnded' : 'callEnded', { duration: durationOf(duration_ms) });
  return translateNodes(t, kind === 'stream' ? 'streamStarted' : 'callStarted', { name });
}
