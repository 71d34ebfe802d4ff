// The text of an `access_changed` event in the timeline.

import { SYSTEM_USER, type Event, type UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { usePerson } from '../model/use';
import { t } from '../words/features/audience';

export default function AccessLine({ event: { user, body }, me }: { event: Event; me: UserId }): ReactNode {
  if (body === 'erased' || !('access_changed' in body)) return null;
  const { viewers, post, react } = body.access_changed;
  const rights = post && react ? 'both' : post ? 'post' : react ? 'react' : null;
  return (
    <>
      {user === SYSTEM_USER ? t('changed') : user === me ? t('changed.you') : <ChangedBy user={user} />} {t(`notice.${viewers}`)}{' '}
      {rights && t(`rights.${rights}`)}
    </>
  );
}

function ChangedBy({ user }: { user: UserId }): ReactNode {
  return t('changed.by', { name: usePerson(user) });
}
