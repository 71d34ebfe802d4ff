// Shown for a room that the user is not in: a Join button for a public channel, otherwise an explanation.

import type { RoomId } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Redirect } from 'wouter';
import { BackLink, EmptyState } from '../components/EmptyState';
import { Pending } from '../components/List';
import { useManagement } from '../model/api';
import { useRequests } from '../model/hiddenRooms';
import { useEngine } from '../model/use';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { codeOf } from '../words/errors';
import { useBusy } from './useBusy';

/** A room that the user has just created or joined reaches the store shortly after the acknowledgement. */
const GRACE_MS = 1_000;

export default function JoinChannel({ room }: { room: RoomId }): ReactNode {
  const { hidden } = useEngine();
  const request = useRequests(() => hidden.requestFor(room));
  const [waited, setWaited] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setWaited(true), GRACE_MS);
    return () => clearTimeout(timer);
  }, []);
  if (request) return <Redirect replace to={`/requests/${request.room}`} />;
  return waited ? <Preview room={room} /> : <div className="flex-1" role="status" aria-label={say('loading')} />;
}

function Preview({ room }: { room: RoomId }): ReactNode {
  const { client } = useEngine();
  const api = useManagement();
  const preview = useLoad(room, () => api.previewChannel(encodeURIComponent(room)));
  const { busy, error, run } = useBusy();
  if (['not_found', 'forbidden', 'bad_request'].includes(codeOf(preview.error)))
    return (
      <EmptyState icon="lock" title={say('access.title')} text={say('access.text')}>
        <BackLink />
      </EmptyState>
    );
  if (!preview.data)
    return (
      <div className="m-auto w-72">
        <Pending source={preview} />
      </div>
    );
  const { settings, members } = preview.data;
  const text = settings.archived ? (
    say('error.archived')
  ) : (
    <>
      {settings.topic && (
        <>
          <bdi>{settings.topic}</bdi> ·{' '}
        </>
      )}
      {say('header.members', { count: members })}
    </>
  );
  return (
    <EmptyState icon="hash" title={settings.name ?? ''} text={text}>
      {!settings.archived && (
        <button
          type="button"
          className="btn btn-accent"
          disabled={busy}
          onClick={() =>
            void run(async () => {
              await client.now(room, { join: {} });
            })
          }
        >
          {say('join.channel')}
        </button>
      )}
      <BackLink />
      {error && (
        <p role="alert" className="w-full text-sm text-danger">
          {error}
        </p>
      )}
    </EmptyState>
  );
}
