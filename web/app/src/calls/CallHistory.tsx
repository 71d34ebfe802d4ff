// A call's entry in the timeline.

import type { Event } from '@hubbub/sdk';
import { callRecordOf, type CallRecord } from '@hubbub/sdk/calls';
import type { ReactNode } from 'react';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApp } from '../model/state';
import { clockOf, exactOf } from '../model/times';
import { t } from '../words/features/calls';
import { translateNodes } from '../words/translateNodes';
import { CallIcon } from './CallIcon';
import { durationOf } from './format';
import './calls.css';

export default function CallHistory({ event }: { event: Event }): ReactNode {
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
