// Files that are being uploaded, with their progress: those of a composer, and those of a sent message that waits for them.

import type { PendingUpload, Upload } from '@hubbub/sdk';
import { useCallback, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { composerKey } from '../model/threads';
import { useEngine } from '../model/use';
import type { SlotProps } from '../room/extensions';
import { say } from '../words';
import { t } from '../words/features/unsent';
import { formatSize, IMAGE_TYPES, uploadError } from './format';
import { useFileService, useOnline } from './service';
import { isStaged, useFiles } from './store';

export function UploadTray({ composer }: SlotProps['composerTray']): ReactNode {
  const { queue } = useFileService().outbox;
  const isOnline = useOnline();
  const staged = useFiles(({ uploads }) => uploads).filter((upload) => isStaged(upload, composer));
  if (staged.length === 0) return null;
  return (
    <ul className="upload-tray" aria-label={t('upload.uploads')}>
      {staged.map((upload) => (
        <UploadCard
          key={upload.key}
          name={upload.file.name}
          upload={upload}
          status={formatSize(upload.file.size)}
          error={upload.willRetry && !isOnline ? undefined : upload.error}
          onRetry={() => queue.retry(upload)}
          onRemove={() => queue.cancel([upload])}
        />
      ))}
    </ul>
  );
}

export function PendingUploads({ entry: { cmid, room, act, uploads = [], state } }: SlotProps['pendingUploads']): ReactNode {
  const { client, drafts } = useEngine();
  const { outbox } = useFileService();
  const isOnline = useOnline();
  useFiles((files) => files.uploads);
  // Without its last file, the caption is not sent. It returns to the composer.
  const withdraw = async (): Promise<void> => {
    if ((await client.outbox.withdraw(cmid)) && 'post' in act) drafts.restore(composerKey(room, act.post.thread?.root), act.post.text);
  };
  const waiting = t(isOnline ? 'upload.sendsWhenDone' : 'upload.sendsWhenOnline');
  return (
    <ul className="my-1 flex flex-wrap gap-1.5" aria-label={t('upload.uploads')}>
      {uploads.map(({ index, name, size, error }) => (
        <UploadCard
          key={index}
          name={name}
          upload={outbox.uploadOf(cmid, index)}
          status={state === 'failed' ? formatSize(size) : waiting}
          error={error}
          onRemove={() => void (uploads.length > 1 ? outbox.removeFile(cmid, index) : withdraw())}
        />
      ))}
    </ul>
  );
}

interface UploadCardProps {
  name: string;
  /** Absent if another tab uploads the file. */
  upload: Upload | undefined;
  status: string;
  error: PendingUpload['error'];
  onRetry?: () => void;
  onRemove: () => void;
}

function UploadCard({ name, upload, status, error, onRetry, onRemove }: UploadCardProps): ReactNode {
  return (
    <li className="file-card">
      <span className="file-icon">{upload ? <LocalThumbnail file={upload.file} /> : <Icon name="file" />}</span>
      <span className="file-text">
        <bdi title={name}>{name}</bdi>
        {error ? <small role="alert">{uploadError(error)}</small> : <small>{status}</small>}
        {upload && !upload.attachment && !error && <progress aria-label={name} max={upload.file.size} value={upload.storedBytes} />}
      </span>
      {error && onRetry && (
        <button type="button" className="icon-btn" aria-label={say('again')} onClick={onRetry}>
          <Icon name="retry" size={18} />
        </button>
      )}
      <button type="button" className="icon-btn" aria-label={say('upload.remove', { name })} onClick={onRemove}>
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
  return isImage ? <img ref={show} alt="" decoding="async" onError={() => setIsImage(false)} /> : <Icon name="file" />;
}
