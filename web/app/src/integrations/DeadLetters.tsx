// The events that a webhook has set aside, and the option that makes it do so.

import { WebhooksApi, type Webhook } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { useConfirm } from '../components/Confirm';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field, SelectField } from '../components/Form';
import { Icon } from '../components/Icon';
import { List, Row } from '../components/List';
import { useApi } from '../model/api';
import { exactOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { usePolling } from '../model/usePolling';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/integrations';
import { FormDialog, REFRESH_MS } from './parts';
import { useRoomNames } from './useRoomNames';

const SUGGESTED_ATTEMPTS = 10;

export function DeadLetters({ webhook, onClose }: { webhook: Webhook; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const letters = useLoad(webhook.id, () => api.deadLetters(webhook.id));
  usePolling(letters, true, REFRESH_MS);
  const names = useRoomNames();
  const { busy, error, run } = useBusy();
  const [isReplaying, setReplaying] = useState(false);
  const [confirmation, confirm] = useConfirm();
  const replay = (): void => void run(() => api.replayDeadLetters(webhook.id).then(() => setReplaying(true)));
  const discard = (): void =>
    confirm({
      title: t('dead.discard'),
      text: t('dead.discardText'),
      action: t('dead.discard'),
      danger: true,
      onConfirm: () => api.discardDeadLetters(webhook.id).then(letters.reload),
    });
  return (
    <Dialog wide top title={t('dead')} hint={webhook.url} onClose={onClose}>
      <div className="space-y-3">
        {!!letters.data?.length && (
          <>
            <p role="status" className="text-sm text-ink-2">
              {t(webhook.paused ? 'dead.paused' : isReplaying ? 'dead.replaying' : 'dead.text')}
            </p>
            <div className="flex flex-wrap gap-2">
              <button type="button" className="btn btn-accent" disabled={busy || webhook.paused} onClick={replay}>
                {t('dead.replay')}
              </button>
              <button type="button" className="btn btn-quiet" onClick={discard}>
                {t('dead.discard')}
              </button>
            </div>
          </>
        )}
        <ErrorText>{error}</ErrorText>
        <List source={letters} items={letters.data ?? []} empty={t('dead.none')}>
          {({ at, event, status, room, seq }) => (
            <Row
              key={at}
              icon={<Icon name="alert" className="text-danger" />}
              title={event}
              detail={
                <>
                  {t('dead.status', { status: String(status) })} · {exactOf(at)}
                  <br />
                  <bdi>{names.get(room) ?? room}</bdi> · {t('log.seq', { seq })}
                </>
              }
            />
          )}
        </List>
      </div>
      {confirmation}
    </Dialog>
  );
}

export function RetryPolicy({ webhook, attempts, onClose }: { webhook: Webhook; attempts?: number; onClose: () => void }): ReactNode {
  const api = useApi(WebhooksApi);
  const [isLimited, setLimited] = useState(attempts !== undefined);
  return (
    <FormDialog
      title={t('policy')}
      action={say('save')}
      onSubmit={(field) => api.setDeadLetterPolicy(webhook.id, isLimited ? { after_attempts: Number(field('attempts')) } : {})}
      onClose={onClose}
    >
      <SelectField
        data-first
        label={t('policy.refused')}
        hint={t(isLimited ? 'policy.limitedText' : 'policy.foreverText')}
        value={isLimited ? 'limited' : 'forever'}
        onChange={(event) => setLimited(event.target.value === 'limited')}
      >
        <option value="forever">{t('policy.forever')}</option>
        <option value="limited">{t('policy.limited')}</option>
      </SelectField>
      {isLimited && (
        <Field
          required
          name="attempts"
          type="number"
          min={1}
          max={10_000}
          label={t('policy.attempts')}
          defaultValue={attempts ?? SUGGESTED_ATTEMPTS}
        />
      )}
    </FormDialog>
  );
}
