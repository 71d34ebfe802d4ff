// The disappearing-message timer and the maximum message age of a room or workspace.

import { PrivacyApi, type RoomState, type UpdateRetention } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { ErrorText, SelectField } from '../components/Form';
import { useApi } from '../model/api';
import { hasPeer } from '../model/permissions';
import { toast, useApp } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/retention';
import { DAY, durationOf, useRetention } from './retention';

const TIMERS = [30, 300, 3600, 8 * 3600, DAY, 7 * DAY, 30 * DAY];
const AGES = [1, 7, 30, 90, 180, 365, 2 * 365, 5 * 365, 10 * 365].map((days) => days * DAY);

/** `room` carries the user's effective role. */
export function RetentionSettings({ room: state }: { room: RoomState }): ReactNode {
  const { room, kind, role, settings } = state;
  // A maximum age would delete the peer's messages, so an existing one can only be turned off.
  const ages = useApp(({ me }) => hasPeer(state, me)) ? [] : AGES;
  const api = useApi(PrivacyApi);
  const policy = useRetention(room);
  const [dialog, confirm] = useConfirm();
  const { error, run } = useBusy();
  const { max_age_s: maxAge = 0, workspace_max_age_s: inherited = 0, disappear_after_s: timer = 0 } = policy.data ?? {};
  const update = async (changes: UpdateRetention): Promise<void> => {
    await api.updateRetention(room, changes);
    policy.reload();
    toast(say('form.saved'));
  };
  const setMaxAge = (seconds: number): void => {
    const onConfirm = (): Promise<void> => update({ max_age_s: seconds });
    // A workspace's longer age can still delete messages, in a tenant's groups that its earlier one did not cover.
    if (seconds === 0 || (kind !== 'workspace' && maxAge > 0 && seconds > maxAge)) void run(onConfirm);
    else
      confirm({
        title: t('confirmTitle', { time: durationOf(seconds) }),
        text: t('confirmText'),
        action: t('confirm'),
        danger: true,
        onConfirm,
      });
  };
  const ownHint = t(kind === 'workspace' ? 'workspaceHint' : 'maxAgeHint');
  return (
    <div className="mt-6 space-y-4">
      {kind !== 'workspace' && (
        <SelectField
          label={t('timer')}
          hint={t('timerHint')}
          value={timer}
          disabled={!policy.data || settings.archived || !['owner', 'moderator'].includes(role)}
          onChange={(event) => void run(() => update({ disappear_after_s: Number(event.target.value) }))}
        >
          <Durations none={policy.data ? t('off') : '…'} choices={[...TIMERS, timer]} />
        </SelectField>
      )}
      {(ages.length > 0 || maxAge > 0) && (
        <SelectField
          label={t('maxAge')}
          hint={inherited ? t('inheritedHint', { time: durationOf(inherited) }) : ownHint}
          value={maxAge}
          disabled={!policy.data || role !== 'owner'}
          onChange={(event) => setMaxAge(Number(event.target.value))}
        >
          <Durations
            none={policy.data ? t(inherited ? 'inherited' : 'forever') : '…'}
            choices={[...ages.filter((age) => !inherited || age < inherited), maxAge]}
          />
        </SelectField>
      )}
      <ErrorText>{policy.error ? sentence(policy.error) : error}</ErrorText>
      {dialog}
    </div>
  );
}

function Durations({ none, choices }: { none: string; choices: number[] }): ReactNode {
  return [...new Set([0, ...choices])]
    .toSorted((a, b) => a - b)
    .map((seconds) => (
      <option key={seconds} value={seconds}>
        {seconds ? durationOf(seconds) : none}
      </option>
    ));
}
