// The call in its room, above the messages.

import type { Call } from '@hubbub/sdk';
import type { CallSession, CallView } from '@hubbub/sdk/calls';
import { useEffect, useLayoutEffect, useState, type CSSProperties, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { say } from '../words';
import { t } from '../words/features/calls';
import { CallIcon } from './CallIcon';
import { CallSettings } from './CallSettings';
import { HangUp, RoundButton, SourceButtons } from './Controls';
import { durationOf } from './format';
import { EncryptionNote, Problems } from './notices';
import { useCalls } from './store';
import { Tile } from './Tile';

export default function Stage({ session, view }: { session: CallSession; view: CallView }): ReactNode {
  const [expanded, setExpanded] = useState(false);
  const [settings, setSettings] = useState(false);
  useLayoutEffect(() => {
    useCalls.setState({ docked: true });
    return () => useCalls.setState({ docked: false });
  }, []);
  const { call, members } = view;
  const screens = members
    .filter(({ tracks }) => tracks.screen)
    .map((member) => <Tile key={`screen${member.peer}`} member={member} source="screen" />);
  const cameras = (encoders: boolean): ReactNode[] =>
    members.filter(({ encoder }) => encoder === encoders).map((member) => <Tile key={member.peer} member={member} source="camera" />);
  const featured = [...screens, ...cameras(true)];
  const main = featured.length > 0 ? featured : cameras(false);
  const columns = {
    '--wide': Math.min(main.length, 6, Math.ceil(Math.sqrt(main.length * 1.5))),
    '--narrow': Math.min(3, Math.round(Math.sqrt(main.length))),
  };
  return (
    <section className="call-surface call-stage" aria-label={say('call.title')} data-expanded={expanded || undefined}>
      <p className="text-sm font-medium tabular-nums">{call ? <Progress call={call} /> : t('connecting')}</p>
      <EncryptionNote room={session.room} transport={call?.transport} />
      <Problems session={session} view={view} />
      <div className="call-grid" style={columns as CSSProperties} tabIndex={0}>
        {main}
      </div>
      {featured.length > 0 && (
        <div className="call-strip" tabIndex={0}>
          {cameras(false)}
        </div>
      )}
      <div className="call-controls">
        {!session.options.watch && (
          <>
            <SourceButtons media={session.media} screen />
            <RoundButton label={t('settings')} onClick={() => setSettings(true)}>
              <Icon name="gear" />
            </RoundButton>
          </>
        )}
        <RoundButton label={t(expanded ? 'showChat' : 'expand')} onClick={() => setExpanded(!expanded)}>
          {expanded ? <Icon name="chat" /> : <CallIcon name="expand" />}
        </RoundButton>
        <HangUp session={session} />
      </div>
      {settings && call && <CallSettings session={session} call={call} onClose={() => setSettings(false)} />}
    </section>
  );
}

function Progress({ call }: { call: Call }): ReactNode {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  if (!call.answered_at) return t('ringing');
  const duration = durationOf(now - call.answered_at);
  return call.kind === 'stream' ? t('live', { duration, viewers: call.viewers }) : duration;
}
