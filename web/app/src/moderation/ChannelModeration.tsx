// A channel's or group's slow mode, announcement-only mode and sanctions.

import { ModerationApi, type PostingLimits, type RoomId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { SelectField } from '../components/Form';
import { Pending } from '../components/List';
import { Toggle } from '../components/Toggle';
import { useApi } from '../model/api';
import { useLoad } from '../model/useLoad';
import { say } from '../words';
import { t } from '../words/features/moderation';
import { FormDialog } from './dialogs';
import { DurationOptions } from './Duration';
import { Sanctions } from './Sanctions';

export function ChannelModeration({ room, onClose }: { room: RoomId; onClose: () => void }): ReactNode {
  const api = useApi(ModerationApi);
  const status = useLoad(room, () => api.postingStatus(room));
  const [changed, setChanged] = useState<PostingLimits | null>(null);
  const limits = changed ?? status.data?.limits;
  return (
    <FormDialog
      title={t('moderation')}
      action={say('save')}
      onSubmit={() => (changed ? api.setPostingLimits(room, changed) : Promise.resolve())}
      onClose={onClose}
    >
      {limits ? (
        <>
          <SelectField
            label={t('slow')}
            hint={t('slow.text')}
            value={limits.slow_mode_seconds}
            onChange={(event) => setChanged({ ...limits, slow_mode_seconds: Number(event.target.value) })}
          >
            <option value={0}>{t('off')}</option>
            <DurationOptions seconds={[5, 15, 30, 60, 300, 900, 3600, 21_600]} current={limits.slow_mode_seconds} />
          </SelectField>
          <Toggle
            label={t('announcement')}
            hint={t('announcement.text')}
            checked={limits.announcement_only === true}
            onChange={(on) => setChanged({ ...limits, announcement_only: on })}
          />
        </>
      ) : (
        <Pending source={status} />
      )}
      <Sanctions scope={room} />
    </FormDialog>
  );
}
