// The dialog that edits a scheduled message. It outlasts the message's row, which goes when the message falls due.

import { LaterApi, uuidv7, type ScheduledMessage } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Notice } from '../components/Form';
import { Icon } from '../components/Icon';
import { useApi } from '../model/api';
import { fromWire } from '../model/compose';
import { getApp } from '../model/state';
import { useEngine } from '../model/use';
import { wireText } from '../model/wireText';
import { DialogMessageField } from '../room/DialogMessageField';
import { say } from '../words';
import { t } from '../words/features/later';
import { useLater } from './store';
import { TimeDialog } from './TimeDialog';

/** Returns the dialog to render and a function that opens it. */
export function useScheduledEditor(): [dialog: ReactNode, edit: (message: ScheduledMessage) => void] {
  const [message, setMessage] = useState<ScheduledMessage>();
  return [message && <EditDialog message={message} onClose={() => setMessage(undefined)} />, setMessage];
}

function EditDialog({ message, onClose }: { message: ScheduledMessage; onClose: () => void }): ReactNode {
  const engine = useEngine();
  const api = useApi(LaterApi);
  const [draft, setDraft] = useState(() => fromWire(message.text, getApp().people));
  const [attachments, setAttachments] = useState(message.attachments ?? []);
  const isTooLate = useLater(({ scheduled }) => scheduled?.every(({ id, state }) => id !== message.id || state === 'sending'));
  const [newId] = useState(() => uuidv7());
  const save = async (at: number): Promise<void> => {
    await api.schedule({ ...message, at, attachments, text: await wireText(engine, message.room, draft) }, isTooLate ? newId : message.id);
  };
  return (
    <TimeDialog
      title={t('editTitle')}
      action={isTooLate ? t('scheduleAsNew') : say('save')}
      initial={message.at}
      onPick={save}
      onClose={onClose}
    >
      {isTooLate && <Notice>{t('sentMeanwhile')}</Notice>}
      <DialogMessageField
        label={t('text')}
        room={message.room}
        className="min-h-28"
        required={attachments.length === 0}
        draft={draft}
        onChange={setDraft}
      />
      {attachments.map((file) => (
        <p key={file.id} className="flex items-center gap-1.5 text-sm">
          <Icon name="file" size={16} />
          <bdi className="truncate">{file.name}</bdi>
          <button
            type="button"
            className="icon-btn ms-auto"
            aria-label={t('removeFile', { name: file.name })}
            onClick={() => setAttachments(attachments.filter((each) => each !== file))}
          >
            <Icon name="close" size={18} />
          </button>
        </p>
      ))}
    </TimeDialog>
  );
}
