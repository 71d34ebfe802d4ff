// The assistant's section in a room's details. Every member can read it.

import { AssistantApi, type RoomState, type UpdateRoomAssistant } from '@hubbub/sdk';
import { useId, type ReactNode } from 'react';
import { ErrorText, submitted } from '../components/Form';
import { Toggle } from '../components/Toggle';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/assistant';
import { useAssistant } from './useAssistant';

const INSTRUCTIONS_MAX = 4_000;

export function AssistantSettings({
  room: {
    room,
    kind,
    settings: { archived },
  },
}: {
  room: RoomState;
}): ReactNode {
  const api = useApi(AssistantApi);
  const [settings, reload] = useAssistant(room);
  const { busy, error, run } = useBusy();
  const id = useId();
  if (!settings || settings.state === 'unsupported') return null;
  if (settings.state === 'encrypted') return <p className="mt-6 text-sm text-ink-2">{t('encrypted')}</p>;

  const { state, model, instructions } = settings;
  const canManage = settings.can_manage && !archived;
  const update = (changes: UpdateRoomAssistant): void =>
    void run(async () => {
      await api.update(room, changes);
      reload();
      toast(say('form.saved'));
    });
  return (
    <div className="mt-6 space-y-4">
      {kind !== 'direct' && (
        <fieldset disabled={!canManage} className="min-w-0">
          <Toggle label={t('title')} hint={t('hint', { model })} checked={state === 'on'} onChange={(enabled) => update({ enabled })} />
        </fieldset>
      )}
      {state === 'on' && (canManage || instructions) && (
        <form onSubmit={(event) => update({ instructions: submitted(event)('instructions') })}>
          <label htmlFor={id} className="text-sm font-medium">
            {t('instructions')}
          </label>
          <textarea
            id={id}
            name="instructions"
            dir="auto"
            rows={3}
            maxLength={INSTRUCTIONS_MAX}
            readOnly={!canManage}
            defaultValue={instructions}
            placeholder={t('example')}
            className="field mt-1 py-2 read-only:bg-panel"
          />
          {canManage && (
            <button type="submit" className="btn btn-quiet mt-1" disabled={busy}>
              {t('save')}
            </button>
          )}
        </form>
      )}
      <ErrorText>{error}</ErrorText>
    </div>
  );
}
