// A composer's uploads, with progress, cancel and retry, and the captions of the sent messages that wait for them.

import type { OutgoingMessage } from '@hubbub/sdk';
import { Fragment, useCallback, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { usePlain } from '../markdown/usePlain';
import { useEngine } from '../model/use';
import { useActions } from '../room/actions';
import type { SlotProps } from '../room/extensions';
import { restoreDraft } from '../room/revise';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { formatSize, IMAGE_TYPES } from './format';
import { useFileService, useOnline } from './service';
import { byMessage } from './byMessage';
import type { Upload } from './store';
import { useArrowUp } from './useArrowUp';
import { useUploads } from './useUploads';

export function UploadTray({ composer, field }: SlotProps['composerTray']): ReactNode {
  const engine = useEngine();
  const actions = useActions();
  const { uploads: queue } = useFileService();
  const uploads = useUploads().filter((upload) => upload.composer === composer);
  const sent = byMessage(uploads);
  const restore = (message: OutgoingMessage): void => {
    restoreDraft(engine, composer, message);
    if (message.reply) actions.reply({ seq: message.reply });
  };
  const edit = (message: OutgoingMessage): void => {
    restore(message);
    queue.unsend(message);
    field.current?.focus();
  };
  useArrowUp(field, uploads, edit);
  if (uploads.length === 0) return null;
  const cancel = (upload: Upload): void => {
    if (upload.message?.text && sent.get(upload.message)?.length === 1) restore(upload.message);
    queue.cancel(upload);
  };
  const card = (upload: Upload): ReactNode => (
    <UploadCard key={upload.key} upload={upload} onRetry={() => queue.retry(upload)} onCancel={() => cancel(upload)} />
  );
  return (
    <ul className="upload-tray" aria-label={t('upload.uploads')}>
      {[...sent].map(([message, group]) => (
        <Fragment key={group[0]!.key}>
          {group.map(card)}
          {message.text && <Caption text={message.text} onEdit={queue.canUnsend(message) ? () => edit(message) : undefined} />}
        </Fragment>
      ))}
      {uploads.filter(({ message }) => !message).map(card)}
    </ul>
  );
}

function Caption({ text, onEdit }: { text: string; onEdit?: () => void }): ReactNode {
  const line = usePlain({ text, imported: false });
  return (
    <li className="flex w-full items-center gap-2 ps-1 text-sm text-ink-2">
      <Icon name="clock" size={15} />
      <bdi className="truncate">{line}</bdi>
      {onEdit && (
        <button type="button" className="btn btn-quiet min-h-8 shrink-0 px-2.5 text-xs pointer-coarse:min-h-11" onClick={onEdit}>
          <Icon name="pen" size={14} />
          {say('edit')}
        </button>
      )}
    </li>
  );
}

function UploadCard({ upload, onRetry, onCancel }: { upload: Upload; onRetry: () => void; onCancel: () => void }): ReactNode {
  const { file, attachment, message, storedBytes, willRetry, isLost, elsewhere } = upload;
  const isOnline = useOnline();
  const error = willRetry && !isOnline ? undefined : upload.error;
  const status = message ? t(isOnline ? 'upload.sendsWhenDone' : 'upload.sendsWhenOnline') : formatSize(file.size);
  return (
    <li className="file-card">
      <LocalThumbnail file={file} />
      <span className="file-text">
        <bdi title={file.name}>{file.name}</bdi>
        {error ? <small role="alert">{error}</small> : <small>{status}</small>}
        {!attachment && !error && !elsewhere && <progress aria-label={file.name} max={file.size} value={storedBytes} />}
      </span>
      {error && !isLost && (
        <button type="button" className="icon-btn" aria-label={say('again')} onClick={onRetry}>
          <Icon name="retry" size={18} />
        </button>
      )}
      <button type="button" className="icon-btn" aria-label={say('upload.remove', { name: file.name })} onClick={onCancel}>
        <Icon name="close" size={18} />
      </button>
    </li>
  );
}

function LocalThumbnail({ file }: { file: File }): ReactNode {
  const [isImage, setIsImage] = useState(IMAGE_TYPES.split(',').includes(file.type));
  const show = useCallback(
    (image: HTMLImageElement) => {
      image.src = URL.createObjectURL(file);
      return (): void => URL.revokeObjectURL(image.src);
    },
    [file],
  );
  return (
    <span className="file-icon">
      {isImage ? <img ref={show} alt="" decoding="async" onError={() => setIsImage(false)} /> : <Icon name="file" />}
    </span>
  );
}
