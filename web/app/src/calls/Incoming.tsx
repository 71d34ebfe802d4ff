// A ringing call. It does not take the focus, so that typing cannot answer it.

import type { Call, RoomId } from '@hubbub/sdk';
import { CallsApi } from '@hubbub/sdk/calls';
import { useEffect, type ReactNode } from 'react';
import { useLocation } from 'wouter';
import { AboveDialogs } from '../components/AboveDialogs';
import { Avatar } from '../components/Avatar';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { toast } from '../model/state';
import { useEngine, usePerson } from '../model/use';
import { announceCall } from '../notify/alert';
import { t } from '../words/features/calls';
import { attempt, createMedia, explain, joinCall } from './actions';
import { EncryptionNote, useRoomName } from './notices';
import { ring } from './ringtone';
import { useCalls } from './store';

export function Incoming({ room, call }: { room: RoomId; call: Call }): ReactNode {
  const { client } = useEngine();
  const [, go] = useLocation();
  const [name, place] = [usePerson(call.started_by), useRoomName(room)];
  const inCall = useCalls(({ active }) => active !== undefined);
  useEffect(() => (inCall ? undefined : announceCall(client, room, call.started_by, ring)), [client, room, call.started_by, inCall]);
  const decline = (): void => void new CallsApi(client).decline(room).catch((error: unknown) => toast(explain(error)));
  const answer = (camera: boolean): void => {
    const media = createMedia();
    joinCall(client, room, { call: call.id }, media);
    attempt(media.open(camera));
    go(`/r/${room}`);
  };
  return (
    <AboveDialogs>
      <section className="card call-incoming" aria-label={t('incoming')}>
        <div role="alert" className="flex items-center gap-3">
          <ProfileTrigger user={call.started_by} picture>
            <Avatar id={call.started_by} size={40} />
          </ProfileTrigger>
          <div className="min-w-0">
            <p className="font-semibold wrap-anywhere">{t('isCalling', { name })}</p>
            {place !== name && (
              <p dir="auto" className="truncate text-sm text-ink-2">
                {place}
              </p>
            )}
          </div>
        </div>
        {inCall && <p className="text-sm text-ink-2">{t('leavesOther')}</p>}
        <EncryptionNote room={room} transport={call.transport} />
        <div className="flex flex-wrap gap-2">
          <button type="button" className="btn btn-danger" onClick={decline}>
            {t('decline')}
          </button>
          <button type="button" className="btn btn-accent" onClick={() => answer(false)}>
            {t('answer')}
          </button>
          <button type="button" className="btn btn-accent" onClick={() => answer(true)}>
            {t('answerVideo')}
          </button>
        </div>
      </section>
    </AboveDialogs>
  );
}
