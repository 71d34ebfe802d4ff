// Schedules the composer's draft. The draft and its files stay until the server has stored the message.

import { LaterApi, uuidv7 } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { flushSync } from 'react-dom';
import { isStaged, useFiles } from '../files/store';
import { useApi } from '../model/api';
import { fromWire } from '../model/compose';
import { getApp, toast } from '../model/state';
import { useEngine } from '../model/use';
import { wireText } from '../model/wireText';
import type { SlotProps } from '../room/extensions';
import { say } from '../words';
import { t } from '../words/features/later';
import { TimeDialog } from './TimeDialog';
import { whenOf } from './times';

type Props = SlotProps['sendOption'];

export default function ScheduleDialog({ composer, room, field, context, onSent, onClose }: Props & { onClose: () => void }): ReactNode {
  const engine = useEngine();
  const api = useApi(LaterApi);
  // A second attempt after a lost response replaces the first.
  const [id] = useState(() => uuidv7());
  const staged = useFiles(({ uploads }) => uploads).filter((upload) => isStaged(upload, composer));
  const attachments = staged.flatMap(({ attachment }) => attachment ?? []);
  const schedule = async (at: number): Promise<void> => {
    const draft = engine.drafts.get(composer);
    const text = await wireText(engine, room, fromWire(draft, getApp().people));
    await api.schedule({ ...context, room, at, text, attachments }, id);
    useFiles.getState().outbox?.queue.forget(staged);
    // The field is inert while the dialog is open.
    flushSync(onClose);
    field.current?.focus();
    if (engine.drafts.get(composer) === draft) engine.drafts.set(composer, '');
    engine.client.typing(room, false);
    onSent();
    toast(t('scheduledFor', { when: whenOf(at) }));
  };
  const blocked = attachments.length < staged.length ? t(staged.some(({ error }) => error) ? 'uploadFailed' : 'uploading') : undefined;
  return (
    <TimeDialog
      title={say('later.schedule')}
      action={t('scheduleAction')}
      presets={['in1Hour', 'tomorrow', 'monday']}
      blocked={blocked}
      onPick={schedule}
      onClose={onClose}
    />
  );
}
