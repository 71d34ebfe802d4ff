// The dialogs for reporting, blocking, sanctioning and bulk deletion.

import { ModerationApi, type ModerationScope, type ReportCategory, type RoomId, type RoomState, type UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field, Notice, SelectField, submitted } from '../components/Form';
import { useApi } from '../model/api';
import { toast } from '../model/state';
import { usePerson } from '../model/use';
import { useLoad } from '../model/useLoad';
import { useBusy } from '../rooms/useBusy';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { say } from '../words';
import type { Causes } from '../words/errors';
import { t } from '../words/features/moderation';
import { useSetBlocked } from './Blocked';
import { DurationOptions, TIMEOUTS } from './Duration';

const RevealField = lazy(() => import('../e2ee/RevealField'));

type FieldValue = (name: string) => string;
type Close = () => void;

/** Where a sanction can apply. */
export interface Reach {
  level: 'channel' | 'group' | 'workspace' | 'server';
  scope: ModerationScope;
}

const CATEGORIES: readonly ReportCategory[] = ['spam', 'harassment', 'inappropriate', 'other'];

export function FormDialog({
  title,
  hint,
  action,
  wide,
  causes,
  onSubmit,
  onClose,
  children,
}: {
  title: string;
  hint?: string;
  action: string;
  wide?: boolean;
  causes?: Causes;
  onSubmit: (value: FieldValue) => Promise<unknown>;
  onClose: Close;
  children?: ReactNode;
}): ReactNode {
  const { busy, error, run } = useBusy();
  return (
    <Dialog title={title} hint={hint} wide={wide} top={wide} onClose={onClose}>
      <form
        className="space-y-4"
        onSubmit={(event) => {
          const value = submitted(event);
          void run(() => onSubmit(value).then(onClose), causes);
        }}
      >
        {children}
        <ErrorText>{error}</ErrorText>
        <div className="flex flex-wrap justify-end gap-2">
          <button type="button" className="btn btn-quiet" onClick={onClose}>
            {say('form.cancel')}
          </button>
          <button type="submit" className="btn btn-accent" disabled={busy}>
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

export function CategoryField(): ReactNode {
  return (
    <SelectField data-first name="category" label={t('reason')}>
      {CATEGORIES.map((category) => (
        <option key={category} value={category}>
          {t(`category.${category}`)}
        </option>
      ))}
    </SelectField>
  );
}

export function ReportDialog({ room, seq, text, onClose }: { room: RoomState; seq: number; text: string; onClose: Close }): ReactNode {
  const api = useApi(ModerationApi);
  const status = useLoad(room.room, () => api.postingStatus(room.room));
  const hasModerators = room.kind === 'channel' || status.data?.scope !== undefined;
  const encrypted = seq > (room.encrypted_since ?? Infinity);
  const send = async (value: FieldValue): Promise<void> => {
    const revealed = value('revealed').trim() || undefined;
    await api.report({ room: room.room, seq, category: value('category') as ReportCategory, escalate: value('to') === 'server', revealed });
    toast(t('report.sent'));
  };
  return (
    <FormDialog title={t('report')} action={t('report.send')} onSubmit={send} onClose={onClose}>
      <CategoryField />
      {/* The key selects the first option again once it is known. */}
      <SelectField key={String(hasModerators)} name="to" label={t('report.to')} hint={encrypted ? undefined : t('report.text')}>
        {hasModerators && <option value="workspace">{t('report.moderators')}</option>}
        <option value="server">{t('report.admins')}</option>
      </SelectField>
      <Boundary>{encrypted && <RevealField text={text} />}</Boundary>
    </FormDialog>
  );
}

export function BlockDialog({ user, onClose }: { user: UserId; onClose: Close }): ReactNode {
  const setBlocked = useSetBlocked();
  return (
    <FormDialog
      title={t('block.title', { name: usePerson(user) })}
      hint={t('block.text')}
      action={t('block')}
      onSubmit={() => setBlocked(user, true)}
      onClose={onClose}
    />
  );
}

export function SanctionDialog({ user, reaches, onClose }: { user: UserId; reaches: readonly Reach[]; onClose: Close }): ReactNode {
  const api = useApi(ModerationApi);
  const name = usePerson(user);
  const [kind, setKind] = useState<'timeout' | 'ban'>('timeout');
  const apply = async (value: FieldValue): Promise<void> => {
    await api.sanction(value('scope'), user, { kind, seconds: Number(value('seconds')) || undefined, reason: value('reason').trim() });
    toast(t(`${kind}.done`, { name }));
  };
  return (
    <FormDialog
      title={t('sanction')}
      hint={name}
      action={t(kind)}
      causes={{ bad_request: t('sanction.refused') }}
      onSubmit={apply}
      onClose={onClose}
    >
      <SelectField
        data-first
        label={t('action')}
        hint={t(`${kind}.text`)}
        value={kind}
        onChange={(event) => setKind(event.target.value as typeof kind)}
      >
        <option value="timeout">{t('timeout')}</option>
        <option value="ban">{t('ban')}</option>
      </SelectField>
      <SelectField name="scope" label={t('reach')}>
        {reaches.map(({ level, scope }) => (
          <option key={level} value={scope}>
            {t(`reach.${level}`)}
          </option>
        ))}
      </SelectField>
      {kind === 'timeout' && (
        <SelectField name="seconds" label={t('duration')} defaultValue={3600}>
          <DurationOptions seconds={TIMEOUTS} />
        </SelectField>
      )}
      <Field name="reason" label={t('reason')} hint={t('reason.hint')} autoComplete="off" />
    </FormDialog>
  );
}

export function BulkDeleteDialog({ room, user, onClose }: { room: RoomId; user: UserId; onClose: Close }): ReactNode {
  const api = useApi(ModerationApi);
  const name = usePerson(user);
  const [progress, setProgress] = useState<number | null>(null);
  const remove = async (value: FieldValue): Promise<void> => {
    const seconds = Number(value('seconds'));
    const request = { user, since: seconds ? Date.now() - seconds * 1000 : undefined, reason: value('reason').trim() || undefined };
    toast(t('bulk.done', { total: await api.bulkDelete(room, request, setProgress) }));
  };
  return (
    <FormDialog title={t('bulk')} hint={t('bulk.text', { name })} action={say('delete')} onSubmit={remove} onClose={onClose}>
      <SelectField data-first name="seconds" label={t('bulk.period')}>
        <DurationOptions seconds={[3600, 86_400, 7 * 86_400]} />
        <option value={0}>{t('bulk.all')}</option>
      </SelectField>
      <Field name="reason" label={t('reason')} autoComplete="off" />
      {progress !== null && <Notice>{t('bulk.done', { total: progress })}</Notice>}
    </FormDialog>
  );
}
