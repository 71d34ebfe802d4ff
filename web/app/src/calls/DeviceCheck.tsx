// Shows the camera and the microphone level before the user starts or joins a call.

import type { CallKind, RoomId } from '@hubbub/sdk';
import { CallsApi } from '@hubbub/sdk/calls';
import { useEffect, useState, type ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { Dialog } from '../components/Dialog';
import { ErrorText } from '../components/Form';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/calls';
import { attempt, createMedia, joinCall } from './actions';
import { DeviceFields, SourceButtons, useMedia } from './Controls';
import { EncryptionNote, useRoomName } from './notices';
import { useCalls, useRoomCall } from './store';
import { Video } from './Tile';

export function DeviceCheck({ room }: { room: RoomId }): ReactNode {
  const { client } = useEngine();
  const [media] = useState(createMedia);
  const { tracks } = useMedia(media);
  const [call, name] = [useRoomCall(room), useRoomName(room)];
  const { warning, active } = useCalls();
  const options = useLoad(room, () => new CallsApi(client).options(room)).data;
  useEffect(() => {
    attempt(media.open(true));
    return () => {
      if (useCalls.getState().active?.session.media !== media) media.close();
    };
  }, [media]);
  const join = (kind: CallKind): void => joinCall(client, room, { kind, call: call?.id }, media);
  const canStream = !call && options?.can_present;
  return (
    <Dialog
      title={name}
      hint={t(active ? 'leavesOther' : 'check')}
      onClose={() => useCalls.setState({ checking: undefined, warning: undefined })}
    >
      <div className="space-y-3">
        <div className="call-surface call-preview">
          <div className="call-tile">{tracks.camera ? <Video track={tracks.camera} own /> : <Avatar id={client.rooms.me} size={64} />}</div>
          <div className="call-controls">
            <SourceButtons media={media} />
            <Level track={tracks.microphone} />
          </div>
        </div>
        <ErrorText>{warning}</ErrorText>
        <div className="call-devices">
          <DeviceFields media={media} />
        </div>
        <EncryptionNote room={room} transport={call?.transport ?? options?.transport} stream={canStream} />
        <div className="flex flex-wrap justify-end gap-2">
          {canStream && (
            <button type="button" className="btn btn-quiet" onClick={() => join('stream')}>
              {t('goLive')}
            </button>
          )}
          <button type="button" data-first className="btn btn-accent" onClick={() => join(call?.kind ?? 'call')}>
            {t(!call ? 'start' : call.kind === 'stream' ? 'present' : 'join')}
          </button>
        </div>
      </div>
    </Dialog>
  );
}

function Level({ track }: { track?: MediaStreamTrack }): ReactNode {
  const [level, setLevel] = useState(0);
  useEffect(() => {
    if (!track) return;
    const context = new AudioContext();
    const analyser = context.createAnalyser();
    const samples = new Float32Array(analyser.fftSize);
    context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    const timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      setLevel(Math.sqrt(Math.max(0, ...samples)));
    }, 100);
    return () => {
      clearInterval(timer);
      void context.close();
    };
  }, [track]);
  return <meter aria-label={t('level')} value={track ? level : 0} />;
}
