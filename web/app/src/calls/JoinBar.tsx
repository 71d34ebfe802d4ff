// Offers the room's running call or stream.

import type { Call, RoomId } from '@hubbub/sdk';
import { CallsApi } from '@hubbub/sdk/calls';
import type { ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useMay } from '../model/moderation';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { t } from '../words/features/calls';
import { joinCall } from './actions';
import { CallIcon } from './CallIcon';
import { useCalls } from './store';

export default function JoinBar({ room, call }: { room: RoomId; call: Call }): ReactNode {
  const { client } = useEngine();
  const may = useMay(room);
  const isStream = call.kind === 'stream';
  const canPresent = useLoad(call.id, async () => isStream && (await new CallsApi(client).options(room)).can_present).data;
  const check = (): void => useCalls.setState({ checking: room });
  return (
    <div className="call-bar">
      <CallIcon name={isStream ? 'live' : 'phone'} />
      <span className="min-w-0 flex-1 text-sm font-medium">{t(isStream ? 'streaming' : 'running')}</span>
      {call.participants.slice(0, 3).map(({ user, peer }) => (
        <ProfileTrigger key={peer} user={user} picture>
          <Avatar id={user} size={24} />
        </ProfileTrigger>
      ))}
      {canPresent && (
        <button type="button" className="btn btn-quiet" onClick={check}>
          {t('present')}
        </button>
      )}
      {(isStream || may('call')) && (
        <button
          type="button"
          className="btn btn-accent"
          onClick={isStream ? () => joinCall(client, room, { call: call.id, watch: true }) : check}
        >
          {t(isStream ? 'watch' : 'join')}
        </button>
      )}
    </div>
  );
}
