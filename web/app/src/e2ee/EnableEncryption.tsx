// The button in a conversation's details that turns encryption on.

import { ASSISTANT_USER, type RoomState } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useIsOpen } from '../audience/useAccess';
import { Icon } from '../components/Icon';
import { canManage } from '../model/permissions';
import { useEngine } from '../model/use';
import { FormDialog } from '../moderation/dialogs';
import { t } from '../words/features/e2ee';
import { FeaturesOff } from './FeaturesOff';

export function EnableEncryption({ room, onDone }: { room: RoomState; onDone: () => void }): ReactNode {
  const { client } = useEngine();
  const [asking, setAsking] = useState(false);
  const open = useIsOpen(room.room);
  const allowed = (room.kind === 'direct' && room.peer !== ASSISTANT_USER) || (room.kind === 'group' && canManage(room));
  if (!allowed || open || room.settings.archived || room.encrypted_since !== undefined) return null;
  const enable = (): Promise<void> => client.now(room.room, { enable_encryption: {} }).then(onDone);
  return (
    <div className="mt-4 space-y-2 border-t border-line pt-4">
      <button type="button" className="btn btn-quiet" disabled={!isSecureContext} onClick={() => setAsking(true)}>
        <Icon name="lock" size={18} />
        {t('enable')}
      </button>
      {!isSecureContext && <p className="text-sm text-ink-2">{t('problem.insecure')}</p>}
      {asking && (
        <FormDialog title={t('enable')} hint={t('summary')} action={t('enable.confirm')} onSubmit={enable} onClose={() => setAsking(false)}>
          <p className="text-sm font-medium">{t('enable.text')}</p>
          <FeaturesOff />
        </FormDialog>
      )}
    </div>
  );
}
