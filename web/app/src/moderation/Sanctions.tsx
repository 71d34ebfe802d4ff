// The timeouts and bans in force in a scope.

import { ModerationApi, type ModerationScope, type Sanction } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Avatar } from '../components/Avatar';
import { Badge, List, Row } from '../components/List';
import { ProfileTrigger } from '../components/ProfileTrigger';
import { useApi } from '../model/api';
import { exactOf } from '../model/times';
import { usePerson } from '../model/use';
import { useLive } from '../model/useLive';
import { toastError } from '../rooms/useBusy';
import { t } from '../words/features/moderation';
import { RoomLabel } from './RoomLabel';

export function Sanctions({ scope }: { scope: ModerationScope }): ReactNode {
  const api = useApi(ModerationApi);
  const sanctions = useLive(scope, () => api.sanctions(scope), { polls: true });
  const lift = ({ channel, user }: Sanction): void =>
    void api
      .liftSanction(channel ?? scope, user)
      .catch(toastError)
      .then(sanctions.reload);
  return (
    <List source={sanctions} items={sanctions.data ?? []} empty={t('sanctions.empty')}>
      {(sanction) => <SanctionRow key={sanction.user + (sanction.channel ?? '')} sanction={sanction} onLift={() => lift(sanction)} />}
    </List>
  );
}

function SanctionRow({ sanction: { user, kind, channel, until, reason }, onLift }: { sanction: Sanction; onLift: () => void }): ReactNode {
  return (
    <Row
      icon={
        <ProfileTrigger user={user} picture>
          <Avatar id={user} size={36} />
        </ProfileTrigger>
      }
      title={usePerson(user)}
      badges={
        <>
          <Badge warning={kind === 'ban'}>{t(`${kind}.badge`)}</Badge>
          {channel && (
            <span className="text-sm text-ink-2">
              <RoomLabel room={channel} />
            </span>
          )}
        </>
      }
      detail={
        <>
          {until && <span className="block">{t('until', { time: exactOf(until) })}</span>}
          <bdi>{reason}</bdi>
        </>
      }
    >
      <button type="button" className="btn btn-quiet" onClick={onLift}>
        {t('lift')}
      </button>
    </Row>
  );
}
