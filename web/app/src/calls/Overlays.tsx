// The parts of a call that outlive navigation: its sound, the mini player and the dialogs.

import type { CallState } from '@hubbub/sdk';
import type { CallSession, CallView } from '@hubbub/sdk/calls';
import { useEffect, useState, type ReactNode } from 'react';
import { Link } from 'wouter';
import { DialogBoundary } from '../components/boundaries';
import { Dialog } from '../components/Dialog';
import { Icon } from '../components/Icon';
import { Boundary } from '../shell/Boundary';
import { t } from '../words/features/calls';
import { HangUp, RoundButton, SourceButtons } from './Controls';
import { DeviceCheck } from './DeviceCheck';
import { failedCall } from './FailedCall';
import { Incoming } from './Incoming';
import { Problems, useRoomName } from './notices';
import { useCalls } from './store';
import { Sound, Tile } from './Tile';

export default function Overlays({ ringing }: { ringing?: CallState }): ReactNode {
  const { active, checking, docked, failure } = useCalls();
  const isSpeaker = active !== undefined && !active.session.options.watch;
  useEffect(() => {
    const confirmUnload = (event: Event): void => event.preventDefault();
    if (isSpeaker) addEventListener('beforeunload', confirmUnload);
    return () => removeEventListener('beforeunload', confirmUnload);
  }, [isSpeaker]);
  const own = active?.view.members.find(({ self }) => self)?.user;
  return (
    <>
      {/* A presenter must not hear their own encoder. */}
      {active?.view.members.map(
        ({ peer, user, tracks }) => user !== own && tracks.microphone && <Sound key={peer} track={tracks.microphone} />,
      )}
      {active && !docked && (
        <Boundary frame={failedCall}>
          <MiniPlayer {...active} />
        </Boundary>
      )}
      {ringing?.call && (
        <Boundary key={ringing.call.id} frame={failedCall}>
          <Incoming room={ringing.room} call={ringing.call} />
        </Boundary>
      )}
      {checking && (
        <DialogBoundary key={checking} onClose={() => useCalls.setState({ checking: undefined })}>
          <DeviceCheck room={checking} />
        </DialogBoundary>
      )}
      {failure && (
        <Dialog title={t('failed')} onClose={() => useCalls.setState({ failure: undefined })}>
          <p role="alert">{failure}</p>
        </Dialog>
      )}
    </>
  );
}

function MiniPlayer({ session, view }: { session: CallSession; view: CallView }): ReactNode {
  const name = useRoomName(session.room);
  const [speaker, setSpeaker] = useState<string>();
  const [collapsed, setCollapsed] = useState(false);
  const others = view.members.filter(({ self }) => !self);
  const speaking = others.filter((member) => member.speaking).map(({ peer }) => peer);
  if (speaking.length > 0 && !speaking.includes(speaker ?? '')) setSpeaker(speaking[0]);
  const shown = others.find(({ tracks }) => tracks.screen) ?? others.find(({ peer }) => peer === speaker) ?? others[0];
  return (
    <aside className="call-surface call-mini" aria-label={t('mini')}>
      <div className="flex items-center gap-1">
        <Link href={`/r/${session.room}`} dir="auto" className="call-return truncate" title={t('return')}>
          {name}
        </Link>
        <RoundButton label={t('collapse')} aria-expanded={!collapsed} onClick={() => setCollapsed(!collapsed)}>
          <Icon name="chevron" />
        </RoundButton>
        {collapsed && <HangUp session={session} />}
      </div>
      {!collapsed && (
        <>
          {shown && <Tile member={shown} source={shown.tracks.screen ? 'screen' : 'camera'} />}
          <Problems session={session} view={view} />
          <div className="call-controls">
            {!session.options.watch && <SourceButtons media={session.media} />}
            <HangUp session={session} />
          </div>
        </>
      )}
    </aside>
  );
}
