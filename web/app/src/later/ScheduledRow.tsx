// A scheduled message in a list, with its actions.

import { LaterApi, mentioned, type ScheduledFailure, type ScheduledMessage } from '@hubbub/sdk';
import { useEffect, type ReactNode } from 'react';
import { Link } from 'wouter';
import { useConfirm } from '../components/Confirm';
import { Icon } from '../components/Icon';
import { Badge } from '../components/List';
import { useApi } from '../model/api';
import { fromWire } from '../model/compose';
import { roomLabel } from '../model/names';
import { toast, useApp } from '../model/state';
import { useEngine } from '../model/use';
import { say } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/later';
import { t as search } from '../words/features/search';
import { whenOf } from './times';

const report = (error: unknown): void => toast(sentence(error, { id_conflict: t('tooLate'), not_found: t('tooLate') }));

/** A `forbidden` without a reason may be the text of the operator's before-send hook, so it is shown as it is. */
const explain = (failure: ScheduledFailure): string => sentence({ ...failure, message: failure.detail }, { forbidden: failure.detail });

interface RowProps {
  message: ScheduledMessage;
  onEdit: (message: ScheduledMessage) => void;
}

export function ScheduledRow({ message, onEdit }: RowProps): ReactNode {
  const { room, thread, state, failure } = message;
  const engine = useEngine();
  const place = useApp((app) => app.rooms[room] && roomLabel(app, room));
  const text = useApp(({ people }) => fromWire(message.text, people).text);
  useEffect(() => engine.people.want([...mentioned(message.text)]), [engine, message.text]);
  return (
    <li className="space-y-1.5 p-3">
      <div className="flex flex-wrap items-center gap-x-2 text-xs text-ink-2">
        <Link
          href={`/r/${room}${thread ? `?thread=${thread.root}` : ''}`}
          className="truncate text-sm font-semibold text-ink hover:underline"
        >
          <bdi>{place ?? t('noRoom')}</bdi>
        </Link>
        {thread && <span>{search('inThread')}</span>}
        {state !== 'waiting' && <Badge warning={state === 'failed'}>{t(`state.${state}`)}</Badge>}
        <time className="ms-auto">{whenOf(message.at)}</time>
      </div>
      <p dir="auto" className="wrap-anywhere whitespace-pre-wrap">
        {text}
      </p>
      {message.attachments?.map((file) => (
        <p key={file.id} className="flex items-center gap-1.5 text-sm text-ink-2">
          <Icon name="file" size={16} />
          <bdi className="truncate">{file.name}</bdi>
        </p>
      ))}
      {failure && <p className="text-sm wrap-anywhere text-danger">{explain(failure)}</p>}
      {state !== 'sending' && <Actions message={message} onEdit={onEdit} />}
    </li>
  );
}

function Actions({ message, onEdit }: RowProps): ReactNode {
  const api = useApi(LaterApi);
  const [confirmation, confirm] = useConfirm();
  const askToDelete = (): void =>
    confirm({
      title: t('deleteTitle'),
      text: t('deleteText'),
      action: say('delete'),
      danger: true,
      onConfirm: () => api.cancel(message.id).catch(report),
    });
  return (
    <div className="flex flex-wrap gap-2 pt-1">
      <button type="button" className="btn btn-quiet" onClick={() => void api.sendNow(message.id).catch(report)}>
        {t('sendNow')}
      </button>
      <button type="button" className="btn btn-quiet" onClick={() => onEdit(message)}>
        {t('edit')}
      </button>
      <button type="button" className="btn btn-quiet text-danger" onClick={askToDelete}>
        {say('delete')}
      </button>
      {confirmation}
    </div>
  );
}
