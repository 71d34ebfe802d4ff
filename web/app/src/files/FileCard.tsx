// A file as one line, with links to open and to download it.

import type { Attachment, FileInfo } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { t } from '../words/features/files';
import { formatSize } from './format';
import { MediaIcon } from './MediaIcon';
import { useAttachment, useSave } from './useAttachment';
import { useStableSource } from './useFile';

interface FileCardProps {
  attachment: Attachment;
  detail?: ReactNode;
  /** Replaces opening the file in a new tab. */
  onOpen?: () => void;
  /** Replaces the download button. */
  children?: ReactNode;
}

export function FileCard({ attachment, detail, onOpen, children }: FileCardProps): ReactNode {
  const info = useAttachment(attachment, 0);
  const { save, saving } = useSave(attachment);
  const { src, failed, onError } = useStableSource(info?.preview_url);
  // The sender wrote the attachment's fields; the server's are the true ones.
  const { name, size } = info?.attachment ?? attachment;
  const content = (
    <>
      <span className="file-icon">{src && !failed ? <img alt="" loading="lazy" src={src} onError={onError} /> : <Icon name="file" />}</span>
      <span className="file-text">
        <bdi title={name}>{name}</bdi>
        <small>
          {info === null ? t('gone') : formatSize(size)}
          {detail}
        </small>
      </span>
    </>
  );
  return (
    <div className="file-card">
      {onOpen || save ? (
        <button type="button" className={`file-link ${saving ? 'pulse' : ''}`} aria-busy={saving} onClick={onOpen ?? save}>
          {content}
        </button>
      ) : (
        <a className="file-link" href={info?.url} target="_blank" rel="noopener noreferrer">
          {content}
        </a>
      )}
      {children ?? (info && <DownloadLink info={info} />)}
    </div>
  );
}

export function DownloadLink({ info }: { info: FileInfo }): ReactNode {
  const { save, saving } = useSave(info.attachment);
  const label = t('download', { name: info.attachment.name });
  if (save)
    return (
      <button type="button" className={`icon-btn ${saving ? 'pulse' : ''}`} aria-label={label} aria-busy={saving} onClick={save}>
        <MediaIcon name="download" />
      </button>
    );
  return (
    <a className="icon-btn" href={`${info.url}&download=true`} download aria-label={label}>
      <MediaIcon name="download" />
    </a>
  );
}
